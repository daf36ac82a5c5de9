// See expression.h.
#include "coterie/server/state/search/query/expression.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/portable_math.h"
#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/query/text_reader.h"
#include "coterie/server/state/search/words.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::search {

namespace {

using Op = Expression::Operator;

struct Infix {
  std::string_view token;
  Op what;
  int level;
};
constexpr int level_of_comparisons = 3, level_of_powers = 6;
// A token comes before its own prefixes.
constexpr Infix infixes[] = {{"||", Op::either, 1}, {"or", Op::either, 1},   {"&&", Op::both, 2},
                             {"and", Op::both, 2},  {"==", Op::equal, 3},    {"!=", Op::unequal, 3},
                             {"<=", Op::up_to, 3},  {">=", Op::from, 3},     {"<", Op::below, 3},
                             {">", Op::above, 3},   {"in", Op::among, 3},    {"+", Op::plus, 4},
                             {"-", Op::minus, 4},   {"**", Op::power, 6},    {"*", Op::times, 5},
                             {"/", Op::over, 5},    {"%", Op::remainder, 5}, {"^", Op::power, 6}};

}  // namespace

// By precedence climbing.
struct Expression::Parser {
  void binary(int level_least) {
    if (!in.enter()) return;
    for (unary();;) {
      const auto* infix =
          std::ranges::find_if(infixes, [&](const Infix& one) { return in.sees(one.token); });
      if (infix == std::end(infixes) || infix->level < level_least) return in.leave();
      in.take(infix->token);
      binary(std::min(infix->level + 1, level_of_powers));
      add_infix(infix->what);
    }
  }

  bool is_strict_aggregation() const { return of.is_strict_ && !of.coerces(); }

  void add_infix(Op what) {
    const bool follows_null =
        !steps.empty() && steps.back().what == Op::constant && steps.back().datum.is_null();
    if (!follows_null || !is_strict_aggregation() || (what != Op::equal && what != Op::unequal))
      return steps.push_back({what});
    steps.back() = {Op::exists};
    if (what == Op::equal) steps.push_back({Op::no});
  }

  std::string name() {
    std::string letters = take_letters(in.rest);
    while (of.coerces() && in.rest.starts_with('-') && in.take("-"))
      letters += "-" + take_letters(in.rest);
    return letters;
  }

  void unary() {
    if (in.take("(")) return binary(0), in.expect(")");
    if (is_strict_aggregation() && in.take("!"))
      return binary(level_of_comparisons), steps.push_back({Op::no});
    if (const bool negates = in.take("-"); negates || in.take("!") || in.take_keyword("not"))
      return binary(level_of_powers + 1), steps.push_back({negates ? Op::negative : Op::no});
    if (in.take_keyword("exists"))
      return binary(level_of_powers + 1), steps.push_back({Op::exists});
    if (in.take({&name_sign, 1})) return steps.push_back({Op::cell, Datum::of(name())});
    if (!in.take("[")) return steps.push_back({Op::constant, constant()});
    Datum list{Datum::Kind::list};
    for (bool goes_on = !in.sees("]"); goes_on; goes_on = in.take(","))
      list.list.push_back(of.element_of(constant()));
    in.expect("]");
    steps.push_back({Op::constant, std::move(list)});
  }

  Datum constant() {
    if (in.sees_quote()) return Datum::of(unescaped(in.take_quoted()));
    if (const bool is_true = in.take_keyword("true"); is_true || in.take_keyword("false"))
      return Datum::of(is_true ? 1 : 0.0);
    if (in.take_keyword("null")) return {};
    size_t size = 0;
    const auto is_sign = [&] {
      return (in.rest[size] == '-' || in.rest[size] == '+') &&
             (size == 0 || (in.rest[size - 1] | 0x20) == 'e');
    };
    while (size < in.rest.size() &&
           (!is_separator(in.rest[size]) || in.rest[size] == '.' || is_sign()))
      ++size;
    if (const auto number = parse_double(in.rest.substr(0, size)))
      return in.rest.remove_prefix(size), Datum::of(*number);
    in.refuse(in.rest.substr(size).starts_with('(')
                  ? "the function " + shown(in.rest.substr(0, size)) + " is not supported"
                  : fmt::format("expected a number, a text in quotes, or {}name", name_sign));
    return {};
  }

  TextReader in;
  const Expression& of;
  char name_sign = of.language_ == Language::aggregation ? '@' : '.';
  std::vector<Step> steps = {};
};

namespace {

Datum truth(bool is_so) { return Datum::of(is_so ? 1 : 0.0); }

Datum of_numbers(Op what, double a, double b) {
  if (what == Op::equal || what == Op::unequal) return truth((a == b) == (what == Op::equal));
  if (what == Op::below || what == Op::up_to) return truth(what == Op::below ? a < b : a <= b);
  if (what == Op::above || what == Op::from) return truth(what == Op::above ? a > b : a >= b);
  if (what == Op::plus || what == Op::minus) return Datum::of(what == Op::plus ? a + b : a - b);
  if (what == Op::times || what == Op::over) return Datum::of(what == Op::times ? a * b : a / b);
  return Datum::of(what == Op::remainder ? std::fmod(a, b) : portable::pow(a, b));
}

double coerced(const Datum& datum) {
  if (datum.kind != Datum::Kind::text) return datum.number().value_or(0);
  TextReader in(datum.text);
  return in.at_end() ? 0 : parse_double(in.rest).value_or(0);
}

bool are_loosely_equal(const Datum& one, const Datum& other) {
  if (one.is_null() || other.is_null()) return one.kind == other.kind;
  if (one.kind == Datum::Kind::text && other.kind == one.kind) return one.text == other.text;
  return coerced(one) == coerced(other);
}

// The reverse of Expression::element_of().
Datum datum_of_element(std::string_view element) {
  const auto kind = static_cast<Datum::Kind>(element[0]);
  element.remove_prefix(1);
  return kind == Datum::Kind::number ? Datum::of(parse_double(element).value_or(0))
                                     : Datum{kind, 0, std::string(element)};
}

Datum apply_coercing(Op what, const Datum& left, const Datum& right) {
  if (what == Op::equal || what == Op::unequal)
    return truth(are_loosely_equal(left, right) == (what == Op::equal));
  if (what != Op::among) return of_numbers(what, coerced(left), coerced(right));
  if (left.kind == Datum::Kind::text && right.kind == left.kind)
    return truth(right.text.find(left.text) != std::string::npos);
  return truth(std::ranges::any_of(right.list, [&](const std::string& element) {
    return are_loosely_equal(left, datum_of_element(element));
  }));
}

}  // namespace

Result<Datum> Expression::apply(Op what, const Datum& left, const Datum& right) const {
  using enum Datum::Kind;
  if (what == Op::either) return truth(counts_as_true(left) || counts_as_true(right));
  if (what == Op::both) return truth(counts_as_true(left) && counts_as_true(right));
  if (coerces()) return apply_coercing(what, left, right);
  if (left.is_null() || right.is_null()) return Datum();
  if (what == Op::among)
    return truth(right.kind == list
                     ? std::ranges::count(right.list, left.printed()) > 0
                     : left.kind == text && right.text.find(left.text) != std::string::npos);
  if (what < Op::among && left.kind == right.kind && left.kind != number)
    return of_numbers(what, compare(left, right), 0);
  const auto number_of = [&](const Datum& one) {
    return is_strict_ && one.kind == text && one.text.empty() ? 0 : one.number();
  };
  const auto a = number_of(left), b = number_of(right);
  if (is_strict_ && what == Op::over && a && b == 0) return Datum::of(std::nan(""));
  // In Redis a NaN is neither below nor above a number, and so equal to it.
  if (is_strict_ && what < Op::among && a && b && std::isunordered(*a, *b))
    return of_numbers(what, 0, 0);
  if (a && b) return of_numbers(what, *a, *b);
  if (what == Op::equal || what == Op::unequal) return truth(what == Op::unequal);
  return refusal("ERR an expression needs a number instead of " + shown((a ? right : left).text));
}

// In a list of texts, "1" and 1 would be the same.
std::string Expression::element_of(const Datum& datum) const {
  if (!coerces()) return datum.printed();
  return static_cast<char>(datum.kind) +
         (datum.kind == Datum::Kind::number ? fmt::to_string(*datum.number()) : datum.text);
}

bool Expression::counts_as_true(const Datum& datum) const {
  return is_true(datum) || (coerces() && datum.kind == Datum::Kind::list);
}

bool Expression::holds_for(const Row& row) const {
  return counts_as_true(evaluate(row).value_or(Datum()));
}

bool is_true(const Datum& datum) {
  return datum.kind == Datum::Kind::number ? datum.number() != 0
                                           : !datum.text.empty() || !datum.list.empty();
}

Result<Expression> Expression::parse(std::string_view text, Language language, bool is_strict) {
  if (text.size() > limits::expression_bytes)
    return refusal(fmt::format("ERR an expression has at most {} bytes", limits::expression_bytes));
  Expression expression;
  expression.language_ = language;
  expression.is_strict_ = is_strict;
  Parser parser{TextReader(text), expression};
  parser.binary(0);
  if (!parser.in.at_end()) parser.in.refuse("expected an operator");
  COTERIE_CHECK(parser.in.outcome());
  expression.steps_ = std::move(parser.steps);
  return expression;
}

std::vector<std::string> Expression::names() const {
  std::vector<std::string> all;
  for (const Step& step : steps_) {
    if (step.what == Op::cell) all.push_back(step.datum.text);
  }
  return all;
}

// The stack refers to cells, which may be large, instead of copying them.
Result<Datum> Expression::evaluate(const Row& row) const {
  std::vector<const Datum*> stack;
  std::vector<Datum> results;
  results.reserve(steps_.size());
  for (const Step& step : steps_) {
    if (step.what <= Op::cell) {
      stack.push_back(step.what == Op::cell ? &row[step.datum.text] : &step.datum);
      continue;
    }
    const Datum& last = *stack.back();
    if (step.what > Op::no) stack.pop_back();
    COTERIE_TRY(result, step.what == Op::exists     ? truth(!last.is_null())
                        : step.what == Op::no       ? truth(!counts_as_true(last))
                        : step.what == Op::negative ? apply(Op::minus, Datum::of(0.0), last)
                                                    : apply(step.what, *stack.back(), last));
    stack.back() = &results.emplace_back(std::move(result));
  }
  return *stack.back();
}

}  // namespace coterie::state::search
