// See pattern.h. The grammar is that of RFC 9485, section 3.
#include "coterie/server/state/json/path/pattern.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "coterie/base/text/utf8.h"
#include "coterie/server/state/json/path/characters.h"

namespace coterie::state::json {

namespace {

// What a part of a pattern comes to when its repetitions are written out.
struct PatternSize {
  uint64_t ranges = 1, weight = 1;
  uint64_t repeats = 1;  // the highest product of nested counts

  void add(const PatternSize& other) {
    ranges += other.ranges;
    weight += other.weight;
    repeats = std::max(repeats, other.repeats);
  }
};

// After the first error nothing is left to read, so that all loops end.
class PatternTranslator {
 public:
  PatternTranslator(std::string_view text, PatternUse use) : rest_(text), use_(use) {}

  Result<Pattern> translate(uint64_t& steps) {
    pattern_.ignores_case = extended() && take("(?i)");
    out() = use_ == PatternUse::match ? "\\A(?:" : "(?:";
    const PatternSize size = alternatives(0);
    out() += use_ == PatternUse::match ? ")\\z" : ")";
    if (!rest_.empty()) invalid("a ) without its (");
    limit(size.ranges);
    steps += 16 * ranges_read_;
    if (error_) return std::unexpected(*std::move(error_));
    // For a long row of optional parts RE2 needs more than linear time to compile.
    steps += 500 + 100 * size.ranges + size.weight * size.weight / 16;
    pattern_.weight = size.weight;
    return std::move(pattern_);
  }

 private:
  bool extended() const { return use_ == PatternUse::redis; }
  std::string& out() { return pattern_.for_re2; }

  void stop(Fault fault, std::string message) {
    if (!error_) error_ = Error{fault, std::move(message)};
    rest_ = {};
  }
  void invalid(std::string_view what) {
    stop(Fault::invalid, fmt::format("the pattern has {}", what));
  }
  void limit(uint64_t ranges) {
    if (ranges <= PatternLimits::size_max) return;
    stop(Fault::refused, "the pattern is too large; use lower counts or fewer \\p{...} classes");
  }

  bool take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  bool next_is_one_of(std::string_view letters) const {
    return !rest_.empty() && letters.find(rest_[0]) != std::string_view::npos;
  }

  PatternSize alternatives(size_t depth) {
    PatternSize size;
    if (depth > PatternLimits::nesting_max) {
      stop(Fault::refused, fmt::format("the groups of the pattern are nested more than {} deep",
                                       PatternLimits::nesting_max));
    }
    while (!rest_.empty() && rest_[0] != ')') {
      if (take("|")) {
        out() += '|';
        size.add({});
      } else {
        size.add(repeated(atom(depth)));
      }
    }
    return size;
  }

  PatternSize atom(size_t depth) {
    if (take("(")) {
      if (extended()) take("?:");
      out() += "(?:";
      const PatternSize size = alternatives(depth + 1);
      if (!take(")")) invalid("a ( without its )");
      out() += ')';
      return size;
    }
    if (take("^")) return anchor("\\A");
    if (take("$")) return anchor("\\z");
    if (extended() && take("\\b")) return anchor("\\b");
    if (take(".")) return write(complement({{'\n', '\n'}, extended() ? only('\n') : only('\r')}));
    if (take("[")) return write(bracketed());
    if (auto set = named_class()) return write(*std::move(set));
    if (next_is_one_of(extended() ? "*+?{" : "*+?{}]"))
      invalid(fmt::format("a misplaced {}", rest_[0]));
    return write(with_case({only(character())}));
  }

  static CharacterRange only(uint32_t code) { return {code, code}; }

  PatternSize anchor(std::string_view text) {
    out() += fmt::format("(?:{})", text);
    return {};
  }

  PatternSize write(CharacterSet set) {
    set = merged(std::move(set));
    out() += '[';
    for (const CharacterRange& range : set)
      out() += fmt::format("\\x{{{:x}}}-\\x{{{:x}}}", range.first, range.last);
    // No text has U+D800. With it no class is empty, and none is like [Aa]: RE2 rewrites those with
    // its own case folding, which some of its versions get wrong among alternatives.
    if (set.size() != 1) out() += "\\x{d800}";
    out() += ']';
    return {.ranges = std::max<uint64_t>(set.size(), 1), .weight = 1 + set.size() / 128};
  }

  PatternSize repeated(PatternSize size) {
    if (next_is_one_of("*+?")) {
      out() += rest_[0];
      rest_.remove_prefix(1);
      size.add({});
    } else if (take("{")) {
      const uint64_t least = count();
      const bool has_comma = take(","), is_open = has_comma && rest_.starts_with('}');
      const uint64_t most = has_comma && !is_open ? count() : least;
      if (!take("}") || most < least) invalid("a count that is not {n}, {n,} or {n,m} with n <= m");
      out() += is_open ? fmt::format("{{{},}}", least) : fmt::format("{{{},{}}}", least, most);
      const uint64_t times = std::max<uint64_t>(most, 1);
      size = {size.ranges * times + 1, size.weight * times + 1, size.repeats * times};
    } else {
      return size;
    }
    if (extended()) take("?");  // a lazy repetition matches the same texts
    if (size.repeats > PatternLimits::repeats_max) {
      stop(Fault::refused, fmt::format("the pattern repeats a part more than {} times",
                                       PatternLimits::repeats_max));
    }
    limit(size.ranges);
    return error_ ? PatternSize() : size;
  }

  uint64_t count() {
    constexpr std::string_view digits = "0123456789";
    if (!next_is_one_of(digits)) invalid("a { without a count");
    uint64_t number = 0;
    for (; next_is_one_of(digits); rest_.remove_prefix(1))
      number = std::min<uint64_t>(number * 10 + digits.find(rest_[0]), 1'000'000);
    return number;
  }

  // After the [.
  CharacterSet bracketed() {
    const bool negated = take("^");
    CharacterSet set;
    for (bool first = true; first || !take("]"); first = false) {
      if (rest_.empty()) {
        invalid("a [ without its ]");
        break;
      }
      const CharacterSet item = class_item(first);
      set.insert(set.end(), item.begin(), item.end());
    }
    return negated ? complement(std::move(set)) : set;
  }

  CharacterSet class_item(bool first) {
    if (auto set = named_class()) return *std::move(set);
    if ((first || extended() || rest_.starts_with("-]")) && take("-"))
      return with_case({only('-')});
    CharacterRange range = only(class_character());
    if (!rest_.starts_with("-]") && take("-")) range.last = class_character();
    if (range.last >= range.first) return with_case({range});
    invalid("a range whose end is below its start");
    return {};
  }

  uint32_t class_character() {
    if (next_is_one_of("-[]"))
      invalid(fmt::format("a {} in a class without a backslash", rest_[0]));
    return character();
  }

  // One that stands for itself, or an escape for one.
  uint32_t character() {
    if (take("\\")) {
      if (take("n")) return '\n';
      if (take("r")) return '\r';
      if (take("t")) return '\t';
      if (!next_is_one_of("()*+-.?[\\]^{|}") &&
          !(extended() && next_is_one_of(" !\"#$%&',/:;=@_`~")))
        invalid("an unknown escape");
    }
    if (rest_.empty()) {
      invalid("no character at its end, where one is needed");
      return 0;
    }
    const Character next = first_character(rest_);
    rest_.remove_prefix(std::max<size_t>(next.bytes, 1));
    return next.code;
  }

  // \p{...}, \d and the like, if one comes next.
  std::optional<CharacterSet> named_class() {
    if (rest_.size() < 2 || rest_[0] != '\\') return {};
    const bool negated = rest_[1] >= 'A' && rest_[1] <= 'Z';
    CharacterSet set;
    if (take("\\p{") || take("\\P{")) {
      const std::string_view name = rest_.substr(0, rest_.find('}'));
      rest_.remove_prefix(name.size());
      if (const CharacterSet* known = category(name); known != nullptr && take("}")) {
        set = *known;
      } else {
        invalid("a \\p{...} that names no general category, such as L or Nd");
      }
    } else if (extended() && (take("\\d") || take("\\D"))) {
      set = {{'0', '9'}};
    } else if (extended() && (take("\\s") || take("\\S"))) {
      set = {{'\t', '\r'}, only(' ')};
    } else if (extended() && (take("\\w") || take("\\W"))) {
      set = {{'0', '9'}, {'A', 'Z'}, only('_'), {'a', 'z'}};
    } else {
      return {};
    }
    set = with_case(std::move(set));
    return negated ? complement(std::move(set)) : set;
  }

  // Every range that is read passes through here, so that the work of reading is bounded too.
  CharacterSet with_case(CharacterSet set) {
    if (pattern_.ignores_case) add_folded(set);
    ranges_read_ += set.size();
    limit(ranges_read_);
    return set;
  }

  std::string_view rest_;
  PatternUse use_;
  Pattern pattern_;
  uint64_t ranges_read_ = 0;
  std::optional<Error> error_;
};

}  // namespace

Result<Pattern> translate_pattern(std::string_view text, PatternUse use, uint64_t& steps) {
  if (text.size() > PatternLimits::bytes_max) {
    return fail(Fault::refused,
                fmt::format("the pattern is longer than {} bytes", PatternLimits::bytes_max));
  }
  steps += 50 + 16 * text.size();
  return PatternTranslator(text, use).translate(steps);
}

}  // namespace coterie::state::json
