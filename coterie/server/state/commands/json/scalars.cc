// The commands that change booleans, numbers and strings within documents. To a legacy path they
// answer for the last node that they have changed.
#include <cmath>

#include "coterie/base/portable_math.h"
#include "coterie/server/state/commands/json/definitions.h"
#include "coterie/server/state/commands/json/replies.h"
#include "coterie/server/state/commands/json/request.h"
#include "coterie/server/state/json/builder.h"
#include "coterie/server/state/text/errors.h"

namespace coterie::state::json {

namespace {

Plan replacement(const Node& old, const Node& answer) {
  const uint64_t before = old.weight().content_bytes, after = answer.weight().content_bytes;
  return {answer, true, after > before ? after - before : 0};
}

void replace_by_answer(Node& node, const Plan& plan) { node = plan.answer.value_or(Node()); }

Result<void> json_toggle(Request& request) {
  if (request.x.argc() > 2) return refusal(errors::syntax);
  const Update update{.accepts = [](const Node& node) { return node.is(Kind::boolean); },
                      .complaint = " or not a bool",
                      .plan = [](const Match& match) -> Result<Plan> {
                        return replacement(*match.node, Node::boolean(!match.node->as_boolean()));
                      },
                      .apply = replace_by_answer};
  COTERIE_TRY(answers, carry_out(request, update));
  const auto as_text = [](ReplyBuilder& reply, const Node& answer) { reply.bulk(print(answer)); };
  const auto as_digit = [](ReplyBuilder& reply, const Node& answer) {
    reply.integer(answer.as_boolean() ? 1 : 0);
  };
  reply_answers(request.x.reply(), answers, answers.is_legacy ? +as_text : +as_digit);
  return {};
}

enum class Arithmetic : uint8_t { add, multiply, raise };
constexpr uint64_t steps_per_power = 64;  // it is format

// None: it does not fit. REQUIRES: an exponent is not negative
std::optional<int64_t> exact_result(Arithmetic arithmetic, int64_t a, int64_t b) {
  int64_t result = 1;
  if (arithmetic == Arithmetic::add && __builtin_add_overflow(a, b, &result)) return {};
  if (arithmetic == Arithmetic::multiply && __builtin_mul_overflow(a, b, &result)) return {};
  for (; arithmetic == Arithmetic::raise && b > 0; b /= 2) {
    if (b % 2 == 1 && __builtin_mul_overflow(result, a, &result)) return {};
    if (b > 1 && __builtin_mul_overflow(a, a, &a)) return {};
  }
  return result;
}

// Two whole numbers give an exact result or an error, never a rounded one.
Result<Node> calculated(Arithmetic arithmetic, const Node& a, const Node& b) {
  const auto is_whole = [](const Node& n) { return n.is(Kind::integer) || n.as_large_natural(); };
  if (is_whole(a) && is_whole(b)) {
    if (arithmetic == Arithmetic::raise && b.as_real() < 0)
      return refusal("ERR a negative power is no whole number: write the exponent as in -1.0");
    if (a.is(Kind::integer) && b.is(Kind::integer)) {
      if (const auto result = exact_result(arithmetic, a.as_integer(), b.as_integer()))
        return Node::integer(*result);
    }
    return refusal("ERR numeric overflow: whole numbers are calculated in 64 bits, with a sign");
  }
  // The C library's pow() can differ between replicas in its last bit.
  const double result = arithmetic == Arithmetic::add ? a.as_real() + b.as_real()
                        : arithmetic == Arithmetic::multiply
                            ? a.as_real() * b.as_real()
                            : portable::pow(a.as_real(), b.as_real());
  if (std::isnan(result))
    return refusal("ERR result is not a number: a negative number needs a whole exponent");
  if (std::isinf(result))
    return refusal("ERR result is not a number: it is too large for a double");
  return Node::real(result);
}

// RESP2 has the results as JSON text. RESP3 has an array of numbers, even for a legacy path.
void reply_results(ReplyBuilder& reply, Answers answers) {
  Builder results(Kind::array, Builder::Purpose::reply);
  for (const std::optional<Node>& answer : answers.of_matches)
    results.push_back(answer.value_or(Node()));
  const Node all = results.finish();
  ReplyBuilder resp2, resp3;
  resp2.bulk(print(answers.is_legacy ? all.at(static_cast<uint32_t>(answers.last_accepted)) : all));
  answers.is_legacy = false;
  reply_answers(resp3, answers, reply_number);
  reply_by_protocol(reply, resp2, resp3);
}

template <Arithmetic arithmetic>
Result<void> json_calculate(Request& request) {
  COTERIE_TRY(operand, request.value(2));
  if (!operand.is_number()) return refusal("ERR bad input number");
  const Update update{.accepts = [](const Node& node) { return node.is_number(); },
                      .complaint = " or does not contain a number",
                      .plan = [&](const Match& match) -> Result<Plan> {
                        if (arithmetic == Arithmetic::raise)
                          COTERIE_CHECK(request.spend(steps_per_power));
                        COTERIE_TRY(result, calculated(arithmetic, *match.node, operand));
                        return replacement(*match.node, result);
                      },
                      .apply = replace_by_answer};
  COTERIE_TRY(answers, carry_out(request, update));
  reply_results(request.x.reply(), std::move(answers));
  return {};
}

Result<void> json_strappend(Request& request) {
  const size_t argc = request.x.argc();
  if (argc > 3) return refusal(errors::syntax);
  COTERIE_TRY(value, request.value(argc - 1));
  if (!value.is(Kind::string)) return wrong_kind(Kind::string, value);
  const std::string_view more = value.as_string();
  const uint64_t growth = value.weight().text_bytes - 2;
  const Update update{.path_at = argc == 3 ? 1 : argc,
                      .accepts = [](const Node& node) { return node.is(Kind::string); },
                      .complaint = " or not a string",
                      .plan = [&](const Match& match) -> Result<Plan> {
                        const uint64_t length = match.node->as_string().size() + more.size();
                        if (length > string_bytes_max) return refusal(errors::too_large);
                        // A string that another version of the document shares is copied.
                        request.x.note_work(length / 64);
                        return Plan{Node::natural(length), !more.empty(), growth};
                      },
                      .apply = [&](Node& node, const Plan&) { node.append_to_string(more); }};
  COTERIE_TRY(answers, carry_out(request, update));
  reply_answers(request.x.reply(), answers, reply_integer_node);
  return {};
}

constexpr CommandDefinition scalar_definitions[] = {
    {.number = 1720,
     .name = "json.toggle",
     .arity = -2,
     .flags = flag_write | flag_denyoom,
     .keys = written_key,
     .family = Family::json,
     .summary = "Inverts each boolean at a path.",
     .arguments = "key [path]",
     .run = run<json_toggle>},
    {.number = 1721,
     .name = "json.numincrby",
     .arity = 4,
     .flags = flag_write | flag_denyoom,
     .keys = written_key,
     .family = Family::json,
     .summary = "Adds to each number at a path.",
     .arguments = "key path number",
     .run = run<json_calculate<Arithmetic::add>>},
    {.number = 1722,
     .name = "json.nummultby",
     .arity = 4,
     .flags = flag_write | flag_denyoom,
     .keys = written_key,
     .family = Family::json,
     .summary = "Multiplies each number at a path.",
     .arguments = "key path number",
     .run = run<json_calculate<Arithmetic::multiply>>},
    {.number = 1724,
     .name = "json.numpowby",
     .arity = 4,
     .flags = flag_write | flag_denyoom,
     .keys = written_key,
     .family = Family::json,
     .summary = "Raises each number at a path to a power.",
     .arguments = "key path exponent",
     .run = run<json_calculate<Arithmetic::raise>>},
    {.number = 1723,
     .name = "json.strappend",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .keys = written_key,
     .family = Family::json,
     .summary = "Appends a JSON string to each string at a path.",
     .arguments = "key [path] value",
     .run = run<json_strappend>},
};

}  // namespace

std::span<const CommandDefinition> scalar_commands() { return scalar_definitions; }

}  // namespace coterie::state::json
