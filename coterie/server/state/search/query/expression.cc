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

  bool is_current_aggregation() const { return !of.is_replay_ && !of.coerces(); }

  void add_infix(Op what) {
    const bool follows_null =
        !steps.empty() && steps.back().what == Op::constant && steps.back().datum.is_null();
    if (!follows_null || !is_current_aggregation() || (what != Op::equal && what != Op::unequal))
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
    if (is_current_aggregation() && in.take("!"))
      return binary(level_of_comparisons), steps.push_back({Op::no});
    if (const bool negates = in.take("-"); negates || in.take("!") || in.take_keyword("not"))
      return binary(level_of_powers + 1), steps.push_back({negates ? Op::negative : Op::no});
    if (in.take_keyword("exists"))
      return binary(level_of_powers + 1), steps.push_back({Op::exists});
    if (in.take({&name_sign, 1})) return steps.push_back({Op::cell, Datum::of(name())});
    if (is_current_aggregation() && call()) return;
    if (!in.take("[")) return steps.push_back({Op::constant, constant()});
    Datum list{Datum::Kind::list};
    for (bool goes_on = !in.sees("]"); goes_on; goes_on = in.take(","))
      list.list.push_back(of.element_of(constant()));
    in.expect("]");
    steps.push_back({Op::constant, std::move(list)});
  }

  // False: no function comes next.
  bool call() {
    std::string_view after = in.rest;
    const Function* function = Function::named(take_letters(after));
    if (function == nullptr) return false;
    in.rest = after;
    in.expect("(");
    size_t operands = 0;
    for (bool goes_on = !in.sees(")"); goes_on; goes_on = in.take(",")) binary(0), ++operands;
    in.expect(")");
    if (operands < function->operands_least || operands > function->operands_most)
      in.refuse(fmt::format("{}() cannot take {} arguments", function->name, operands));
    steps.push_back({Op::call, {}, function, operands});
    return true;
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
    return !is_replay_ && one.kind == text && one.text.empty() ? 0 : one.number();
  };
  const auto a = number_of(left), b = number_of(right);
  if (!is_replay_ && what == Op::over && a && b == 0) return Datum::of(std::nan(""));
  // In Redis a NaN is neither below nor above a number, and so equal to it.
  if (!is_replay_ && what < Op::among && a && b && std::isunordered(*a, *b))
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
  if (datum.kind == Datum::Kind::number) return datum.number() != 0;
  return datum.kind == Datum::Kind::list ? !datum.list.empty() : !datum.text.empty();
}

Result<Expression> Expression::parse(std::string_view text, Language language, bool is_replay) {
  if (text.size() > limits::expression_bytes)
    return refusal(fmt::format("ERR an expression has at most {} bytes", limits::expression_bytes));
  Expression expression;
  expression.language_ = language;
  expression.is_replay_ = is_replay;
  Parser parser{TextReader(text), expression};
  parser.binary(0);
  if (!parser.in.at_end()) parser.in.refuse("expected an operator");
  COTERIE_CHECK(parser.in.outcome());
  expression.steps_ = std::move(parser.steps);
  expression.calls_ =
      static_cast<size_t>(std::ranges::count(expression.steps_, Op::call, &Step::what));
  return expression;
}

std::vector<std::string> Expression::names() const {
  std::vector<std::string> all;
  for (const Step& step : steps_) {
    if (step.what == Op::cell) all.push_back(step.datum.text);
  }
  return all;
}

Result<Datum> Expression::result_of(const Step& step, Function::Operands operands) const {
  if (step.what == Op::call) return step.function->call(operands);
  if (step.what == Op::exists) return truth(!operands[0]->is_null());
  if (step.what == Op::no) return truth(!counts_as_true(*operands[0]));
  if (step.what == Op::negative) return apply(Op::minus, Datum::of(0.0), *operands[0]);
  return apply(step.what, *operands[0], *operands[1]);
}

// The stack refers to cells, which may be large, instead of copying them. A nullptr on it stands for a failure,
// which does not count if case() chooses the other operand.
Result<Datum> Expression::evaluate(const Row& row) const {
  std::vector<const Datum*> stack;
  std::vector<Datum> results;
  results.reserve(steps_.size());
  std::optional<Error> first_failure;
  uint64_t bytes = 0;
  for (const Step& step : steps_) {
    if (step.what <= Op::cell) {
      stack.push_back(step.what == Op::cell ? &row[step.datum.text] : &step.datum);
      continue;
    }
    const size_t count = step.what == Op::call ? step.operands : step.what > Op::no ? 2 : 1;
    const Function::Operands operands = std::span(stack).last(count);
    const Datum* outcome = nullptr;
    if (step.what == Op::call && step.function->call == nullptr) {
      if (operands[0] != nullptr) outcome = operands[is_true(*operands[0]) ? 1 : 2];
    } else if (std::ranges::count(operands, nullptr) == 0) {
      Result<Datum> result = result_of(step, operands);
      if (!result && !first_failure) first_failure = result.error();
      if (result) outcome = &results.emplace_back(*std::move(result));
      if (outcome != nullptr && (bytes += outcome->bytes()) > limits::expression_result_bytes)
        return refusal(fmt::format("ERR the functions of an expression can make at most {} bytes",
                                   limits::expression_result_bytes));
    }
    stack.resize(stack.size() - count);
    stack.push_back(outcome);
  }
  if (stack.back() == nullptr) return std::unexpected(*first_failure);
  return *stack.back();
}

}  // namespace coterie::state::search
