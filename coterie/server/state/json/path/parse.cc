// Path::parse(), by recursive descent over the grammar of RFC 9535, appendix A, with the type rules
// of section 2.4.3. Beyond the RFC it accepts more characters in a name after a dot, a dot before a
// bracket, `=~`, and any query in a comparison. No valid query changes its meaning by that.
#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "coterie/base/text/utf8.h"
#include "coterie/server/state/json/path/path.h"
#include "coterie/server/state/json/text.h"

namespace coterie::state::json {

namespace {

constexpr std::string_view path_blanks = " \t\n\r", path_digits = "0123456789";

bool fits_bare_name(char letter, Grammar grammar) {
  if (letter == '+') return grammar == Grammar::wide;
  constexpr std::string_view reserved = ".[](){}*,'\"=!<>&|?\x7f";
  const auto code = static_cast<unsigned char>(letter);
  return (code >= 'a' && code <= 'z') ||
         (code > ' ' && reserved.find(letter) == std::string_view::npos);
}

// After the first error nothing is left to read, so that all loops end.
class PathParser {
 public:
  PathParser(std::string_view text, Grammar grammar)
      : text_(text), rest_(text), grammar_(grammar) {}

  Result<Query> parse(bool legacy) {
    Query query;
    if (text_ == ".") return query;
    query.reserve(4);
    if (!legacy) take("$");
    if (legacy && !next_is_one_of(".[")) query.push_back(after_dot());
    segments(query);
    if (!rest_.empty())
      stop("expected . or [; a name with spaces or punctuation is written as [\"name\"]");
    if (error_.empty()) return query;
    return fail(Fault::invalid, std::move(error_));
  }

 private:
  using Form = Expression::Form;

  void stop(std::string_view why) { stop_at(rest_, why); }
  void stop_at(std::string_view rest, std::string_view why) {
    if (error_.empty()) {
      const auto place = std::count_if(text_.begin(), text_.end() - std::ssize(rest),
                                       [](char letter) { return (letter & 0xc0) != 0x80; });
      error_ = rest.empty() ? fmt::format("invalid path at its end: {}", why)
                            : fmt::format("invalid path at character {}: {}", place + 1, why);
    }
    rest_ = {};
  }

  bool next_is_one_of(std::string_view letters) const {
    return !rest_.empty() && letters.find(rest_[0]) != std::string_view::npos;
  }
  bool take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  std::string_view take_first(size_t bytes) {
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::string_view take_all_of(std::string_view letters) {
    return take_first(rest_.find_first_not_of(letters));
  }
  // With the blanks on both sides.
  bool take_token(std::string_view word) {
    take_all_of(path_blanks);
    if (!take(word)) return false;
    take_all_of(path_blanks);
    return true;
  }

  void segments(Query& query) {
    while (!rest_.empty()) {
      const std::string_view before = rest_;
      take_all_of(path_blanks);
      const size_t first = query.size();
      const bool descends = take(".."), has_dot = descends || take(".");
      if (take("[")) {
        bracketed(query);
      } else if (has_dot) {
        query.push_back(after_dot());
      } else {
        rest_ = before;
        return;
      }
      query[first].descends = descends;
      query[first].segment_size = static_cast<uint32_t>(query.size() - first);
    }
  }

  Selector after_dot() {
    if (take("*")) return {.form = Selector::Form::wildcard};
    const auto end = std::ranges::find_if_not(
        rest_, [&](char letter) { return fits_bare_name(letter, grammar_); });
    const std::string_view name = take_first(static_cast<size_t>(end - rest_.begin()));
    if (name.empty()) stop("expected a name, * or [");
    return {.name = std::string(name)};
  }

  void bracketed(Query& query) {
    take_all_of(path_blanks);
    do {
      query.push_back(selector());
      query.back().segment_size = 0;
    } while (take_token(","));
    if (!take("]")) stop("expected , or ]");
  }

  Selector selector() {
    if (next_is_one_of("'\"")) return {.name = quoted()};
    if (take("*")) return {.form = Selector::Form::wildcard};
    if (take_token("?")) return filter();
    Selector result{.form = Selector::Form::index, .start = index()};
    if (take_token(":")) {
      result.form = Selector::Form::slice;
      result.end = index();
      if (take_token(":")) result.step = index().value_or(1);
    } else if (!result.start) {
      stop("expected a name in quotes, an index, a slice, * or ?");
    }
    return result;
  }

  std::optional<int64_t> index() {
    constexpr int64_t most = (int64_t{1} << 53) - 1;
    const std::string_view before = rest_;
    const bool negative = take("-");
    const std::string_view digits = take_all_of(path_digits);
    if (digits.empty() && !negative) return {};
    int64_t value = 0;
    if (std::from_chars(digits.data(), digits.data() + digits.size(), value).ec != std::errc() ||
        value > most || (digits[0] == '0' && (negative || digits.size() > 1)))
      stop_at(before, "expected a whole number below 2^53, without leading zeros");
    return negative ? -value : value;
  }

  std::string quoted() {
    const std::string_view quote = take_first(1);
    std::string text;
    while (!take(quote)) {
      if (rest_.empty() || static_cast<unsigned char>(rest_[0]) < ' ') {
        stop(rest_.empty() ? "a string lacks its closing quote"
                           : "a control character in a string needs an escape, such as \\n");
        break;
      }
      if (take("\\")) {
        escape(quote, text);
      } else {
        text += take_first(1);
      }
    }
    return text;
  }

  void escape(std::string_view quote, std::string& text) {
    constexpr std::string_view written = "bfnrt/\\", meant = "\b\f\n\r\t/\\";
    if (take(quote)) {
      text += quote;
    } else if (next_is_one_of(written)) {
      text += meant[written.find(take_first(1))];
    } else if (take("u")) {
      uint32_t code = code_unit();
      if (code >> 10 == 0xd800 >> 10 && take("\\u")) {
        const uint32_t low = code_unit();
        if (low >> 10 == 0xdc00 >> 10) code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
      }
      if (code >= 0xd800 && code <= 0xdfff) return stop("half of a surrogate pair");
      append_utf8(text, code);
    } else {
      stop("an unknown escape; a backslash itself is written as \\\\");
    }
  }

  uint32_t code_unit() {
    const std::string_view before = rest_, digits = take_first(4);
    uint32_t code = 0;
    if (std::from_chars(digits.data(), digits.data() + digits.size(), code, 16).ptr -
            digits.data() !=
        4)
      stop_at(before, "expected four hexadecimal digits");
    return code;
  }

  Selector filter() {
    if (++filters_ > PathLimits::filters_nesting_max)
      stop(fmt::format("filters are nested more than {} deep", PathLimits::filters_nesting_max));
    auto test = std::make_shared<const Expression>(joined(Form::any));
    --filters_;
    return {.form = Selector::Form::filter, .filter = std::move(test)};
  }

  static Expression applied(Form form, Expression operand) {
    Expression result{form};
    result.operands.push_back(std::move(operand));
    return result;
  }

  // Tests with || or with && between them. A long row is one node, so it needs no deep recursion.
  Expression joined(Form form) {
    Expression result{form};
    do {
      result.operands.push_back(form == Form::any ? joined(Form::all) : basic());
    } while (take_token(form == Form::any ? "||" : "&&"));
    return result.operands.size() == 1 ? std::move(result.operands[0]) : std::move(result);
  }

  void open_parenthesis() {
    if (++parentheses_ <= PathLimits::parentheses_nesting_max) return;
    stop(fmt::format("parentheses are nested more than {} deep",
                     PathLimits::parentheses_nesting_max));
  }
  void close_parenthesis() {
    --parentheses_;
    if (!take_token(")")) stop("expected )");
  }

  Expression basic() {
    const bool negated = take_token("!");
    const std::string_view start = rest_;
    Expression result;
    if (take_token("(")) {
      open_parenthesis();
      result = joined(Form::any);
      close_parenthesis();
    } else {
      result = operand();
      if (const auto form = comparison()) {
        if (negated) stop_at(start, "a comparison after ! needs parentheses");
        result = applied(*form, compared(std::move(result), start));
        const std::string_view second = rest_;
        result.operands.push_back(compared(operand(), second));
      } else if (result.form != Form::query && result.form < Form::any) {
        stop("expected ==, !=, <, <=, >, >= or =~ after a value");
      } else if (rest_.starts_with('=')) {
        stop("expected == or =~");
      }
    }
    return negated ? applied(Form::negation, std::move(result)) : std::move(result);
  }

  std::optional<Form> comparison() {
    static constexpr std::pair<std::string_view, Form> operators[] = {
        {"==", Form::equal},       {"!=", Form::unequal},          {"<=", Form::less_or_equal},
        {"<", Form::less},         {">=", Form::greater_or_equal}, {">", Form::greater},
        {"=~", Form::redis_search}};
    for (const auto& [word, form] : operators) {
      if (take_token(word)) return form;
    }
    return {};
  }

  void require_value(const Expression& operand, std::string_view start) {
    if (operand.form >= Form::any) stop_at(start, "match() and search() give no value");
    if (operand.form == Form::query && !is_singular(operand.query))
      stop_at(start, "a value is needed, but this query can select several nodes");
  }

  Expression compared(Expression side, std::string_view start) {
    if (grammar_ == Grammar::wide && side.form == Form::query && !is_singular(side.query))
      side.form = Form::several;
    require_value(side, start);
    return side;
  }

  Expression value() {
    const std::string_view start = rest_;
    Expression result = operand();
    require_value(result, start);
    return result;
  }

  // A query, a literal or a call.
  Expression operand() {
    const std::string_view start = rest_;
    if (next_is_one_of("@$")) {
      Expression result{.form = Form::query, .from_root = take_first(1) == "$"};
      segments(result.query);
      return result;
    }
    if (next_is_one_of("'\"")) return {.literal = Node::string(quoted())};
    if (next_is_one_of(path_digits) || next_is_one_of("-")) {
      auto number = json::parse(take_all_of("0123456789+-.eE"));
      if (number) return {.literal = *std::move(number)};
      stop_at(start, "expected a number as JSON writes it");
    }
    const std::string_view word = take_all_of("abcdefghijklmnopqrstuvwxyz_0123456789");
    if (word == "true" || word == "false") return {.literal = Node::boolean(word == "true")};
    if (!word.empty() && take("(")) return call(word, start);
    if (word != "null")
      stop_at(start,
              "expected @, $, a string in quotes, a number, true, false, null or a function");
    return {};
  }

  Expression call(std::string_view name, std::string_view start) {
    open_parenthesis();
    take_all_of(path_blanks);
    Expression result;
    if (name == "length") {
      result = applied(Form::length, value());
    } else if (name == "count" || name == "value") {
      if (!next_is_one_of("@$")) stop("expected a query that begins with @ or $");
      result = applied(name == "count" ? Form::count : Form::value, operand());
    } else if (name == "match" || name == "search") {
      result = applied(name == "match" ? Form::match : Form::search, value());
      if (!take_token(",")) stop("expected a comma and a pattern");
      result.operands.push_back(value());
    } else {
      stop_at(start, "the functions are length, count, value, match and search");
    }
    close_parenthesis();
    return result;
  }

  std::string_view text_, rest_;
  Grammar grammar_;
  size_t filters_ = 0, parentheses_ = 0;  // that are open
  std::string error_;
};

}  // namespace

bool is_singular(std::span<const Selector> query) {
  return std::all_of(query.begin(), query.end(), [](const Selector& one) {
    return one.form <= Selector::Form::index && one.segment_size == 1 && !one.descends;
  });
}

Result<Path> Path::parse(std::string_view text, Grammar grammar) {
  if (text.empty()) return fail(Fault::invalid, "the path is empty; the whole document is $");
  if (text.size() > PathLimits::bytes_max) {
    return fail(Fault::invalid,
                fmt::format("the path is longer than {} bytes", PathLimits::bytes_max));
  }
  if (!is_utf8(text)) return fail(Fault::invalid, "the path is not UTF-8");
  Path path;
  // As in Redis, `$ref` is the legacy path of a member with that name.
  path.legacy_ = text[0] != '$' || (text.size() > 1 && fits_bare_name(text[1], grammar));
  COTERIE_TRY(query, PathParser(text, grammar).parse(path.legacy_));
  path.query_ = std::move(query);
  return path;
}

std::optional<std::string_view> Path::last_name() const {
  if (is_root()) return {};
  const Selector& last = query_.back();
  if (last.form != Selector::Form::name || !json::is_singular({&last, 1})) return {};
  return last.name;
}

std::optional<std::string_view> Path::only_member() const {
  const auto is_filter = [](const Selector& one) { return one.form == Selector::Form::filter; };
  if (is_root() || query_[0].form != Selector::Form::name ||
      !json::is_singular({query_.data(), 1}) || std::ranges::any_of(query_, is_filter))
    return {};
  return query_[0].name;
}

Path Path::parent() const {
  Path result = *this;
  while (result.query_.back().segment_size == 0) result.query_.pop_back();
  result.query_.pop_back();
  return result;
}

}  // namespace coterie::state::json
