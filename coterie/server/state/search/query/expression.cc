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
constexpr int level_of_powers = 6;
// A token comes before its own prefixes.
constexpr Infix infixes[] = {{"||", Op::either, 1}, {"or", Op::either, 1},   {"&&", Op::both, 2},
                             {"and", Op::both, 2},  {"==", Op::equal, 3},    {"!=", Op::unequal, 3},
                             {"<=", Op::up_to, 3},  {">=", Op::from, 3},     {"<", Op::below, 3},
                             {">", Op::above, 3},   {"in", Op::among, 3},    {"+", Op::plus, 4},
                             {"-", Op::minus, 4},   {"**", Op::power, 6},    {"*", Op::times, 5},
                             {"/", Op::over, 5},    {"%", Op::remainder, 5}, {"^", Op::power, 6}};

// By precedence climbing.
struct ExpressionParser {
  void binary(int level_least) {
    if (!in.enter()) return;
    for (unary();;) {
      const auto* infix =
          std::ranges::find_if(infixes, [&](const Infix& one) { return in.sees(one.token); });
      if (infix == std::end(infixes) || infix->level < level_least) return in.leave();
      in.take(infix->token);
      binary(std::min(infix->level + 1, level_of_powers));
      steps.push_back({infix->what});
    }
  }

  void unary() {
    if (in.take("(")) return binary(0), in.expect(")");
    if (const bool negates = in.take("-"); negates || in.take("!") || in.take_keyword("not"))
      return binary(level_of_powers + 1), steps.push_back({negates ? Op::negative : Op::no});
    if (in.take_keyword("exists"))
      return binary(level_of_powers + 1), steps.push_back({Op::exists});
    if (in.take({&name_sign, 1}))
      return steps.push_back({Op::cell, Datum::of(take_letters(in.rest))});
    if (!in.take("[")) return steps.push_back({Op::constant, constant()});
    Datum list{Datum::Kind::list};
    for (bool goes_on = !in.sees("]"); goes_on; goes_on = in.take(","))
      list.list.push_back(constant().printed());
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
  char name_sign;
  std::vector<Expression::Step> steps = {};
};

Datum truth(bool is_so) { return Datum::of(is_so ? 1 : 0.0); }

Datum of_numbers(Op what, double a, double b) {
  if (what == Op::equal || what == Op::unequal) return truth((a == b) == (what == Op::equal));
  if (what == Op::below || what == Op::up_to) return truth(what == Op::below ? a < b : a <= b);
  if (what == Op::above || what == Op::from) return truth(what == Op::above ? a > b : a >= b);
  if (what == Op::plus || what == Op::minus) return Datum::of(what == Op::plus ? a + b : a - b);
  if (what == Op::times || what == Op::over) return Datum::of(what == Op::times ? a * b : a / b);
  return Datum::of(what == Op::remainder ? std::fmod(a, b) : portable::pow(a, b));
}

Result<Datum> apply_operator(Op what, const Datum& left, const Datum& right) {
  using enum Datum::Kind;
  if (what == Op::either) return truth(is_true(left) || is_true(right));
  if (what == Op::both) return truth(is_true(left) && is_true(right));
  if (left.is_null() || right.is_null()) return Datum();
  if (what == Op::among)
    return truth(right.kind == list
                     ? std::ranges::count(right.list, left.printed()) > 0
                     : left.kind == text && right.text.find(left.text) != std::string::npos);
  if (what < Op::among && left.kind == right.kind && left.kind != number)
    return of_numbers(what, compare(left, right), 0);
  const auto a = left.number(), b = right.number();
  if (a && b) return of_numbers(what, *a, *b);
  if (what == Op::equal || what == Op::unequal) return truth(what == Op::unequal);
  return refusal("ERR an expression needs a number instead of " + shown((a ? right : left).text));
}

}  // namespace

bool is_true(const Datum& datum) {
  return datum.kind == Datum::Kind::number ? datum.number() != 0
                                           : !datum.text.empty() || !datum.list.empty();
}

Result<Expression> Expression::parse(std::string_view text, char name_sign) {
  if (text.size() > limits::expression_bytes)
    return refusal(fmt::format("ERR an expression has at most {} bytes", limits::expression_bytes));
  ExpressionParser parser{TextReader(text), name_sign};
  parser.binary(0);
  if (!parser.in.at_end()) parser.in.refuse("expected an operator");
  COTERIE_CHECK(parser.in.outcome());
  Expression expression;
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
    COTERIE_TRY(result, step.what == Op::exists ? truth(!last.is_null())
                        : step.what == Op::no   ? truth(!is_true(last))
                        : step.what == Op::negative
                            ? apply_operator(Op::minus, Datum::of(0.0), last)
                            : apply_operator(step.what, *stack.back(), last));
    stack.back() = &results.emplace_back(std::move(result));
  }
  return *stack.back();
}

}  // namespace coterie::state::search
