// See request.h.
#include "coterie/server/state/commands/json/request.h"

#include <algorithm>
#include <numeric>

#include <fmt/format.h>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::json {

namespace {

// The nodes of a text can take 50 times its size. A shorter one is parsed without asking.
constexpr size_t weighed_text_bytes_least = 16 << 10;
// What scripts are charged. It is format.
constexpr uint64_t script_steps_per_step = 8, script_steps_per_parsed_node = 48;

std::unexpected<Error> answered() { return refusal(""); }

}  // namespace

std::unexpected<Error> refusal(std::string_view reply) {
  return fail(Fault::refused, std::string(reply));
}

Request::Request(Execution& execution) : x(execution) {
  // Matches, and the plans for them, take memory in proportion to their steps.
  constexpr uint64_t bytes_per_step = 16, steps_least = 1 << 16;
  if (const StateData* state = x.context().state)
    budget_.steps_max =
        std::clamp(working_bytes(*state) / bytes_per_step, steps_least, budget_.steps_max);
}

Result<Path> Request::path(size_t at) {
  if (at >= x.argc()) return Path();
  // JSON.GET keeps all its paths, which take far more memory than their text.
  COTERIE_CHECK(spend(8 + 2 * std::min(x.arg(at).size(), PathLimits::bytes_max)));
  const bool is_wide = !x.predates(Old::more_json);
  Result<Path> parsed = Path::parse(x.arg(at), is_wide ? Grammar::wide : Grammar::narrow);
  if (!parsed) return refusal("ERR " + parsed.error().message);
  return parsed;
}

Result<Node> Request::value(size_t at) {
  const std::string_view text = x.arg(at);
  if (text.size() > Limits::value_bytes_max) return refusal(errors::too_large);
  if (text.size() >= weighed_text_bytes_least &&
      !x.may_use(parsed_bytes_ + expected_weight(text).content_bytes))
    return answered();
  Result<Node> parsed = parse(text, parsed_nodes_max - parsed_nodes_);
  if (!parsed) {
    x.note_work(text.size() * script_steps_per_step);
    return refusal("ERR " + parsed.error().message);
  }
  const Weight weight = parsed->weight();
  x.note_work(text.size() + weight.nodes * script_steps_per_parsed_node);
  parsed_nodes_ += weight.nodes;
  parsed_bytes_ += weight.content_bytes;
  if (!x.may_use(parsed_bytes_)) return answered();
  return parsed;
}

Result<int64_t> Request::integer(size_t at, int64_t if_left_out) const {
  const std::optional<int64_t> number = at < x.argc() ? parse_integer(x.arg(at)) : if_left_out;
  if (!number) return refusal(errors::not_an_integer);
  return *number;
}

Result<const Node*> Request::document(size_t key_at) const {
  const Record* record = x.find(x.arg(key_at));
  if (record == nullptr) return nullptr;
  if (!record->value.is(ValueType::json)) return refusal(errors::wrong_type);
  return &record->value.json().root();
}

Result<const Node*> Request::existing_document() const {
  COTERIE_TRY(root, document());
  if (root == nullptr)
    return refusal("ERR could not perform this operation on a key that doesn't exist");
  return root;
}

Result<std::vector<Match>> Request::find(const Path& path, const Node& root) {
  Result<std::vector<Match>> matches = path.find(root, budget_);
  if (!matches) return refusal("ERR " + matches.error().message);
  return matches;
}

Result<void> Request::spend(uint64_t steps) {
  if (steps <= budget_.steps_max - std::min(budget_.used, budget_.steps_max))
    return budget_.used += steps, Result<void>();
  return refusal(fmt::format("ERR the command needs more than {} steps: let it do less at a time",
                             budget_.steps_max));
}

Result<void> Request::may_grow(const Node* root, uint64_t growth, uint64_t places) {
  constexpr uint64_t unpacked_container_bytes_max = 16 * packed_text_bytes_max;
  if (growth == 0) return {};
  const Weight before = root != nullptr ? root->weight() : Weight();
  if (before.content_bytes + growth > JsonValue::content_bytes_max)
    return refusal(
        fmt::format("ERR a document can take at most {} MiB: spread it over several keys",
                    JsonValue::content_bytes_max >> 20));
  planned_bytes_ += growth;
  // One more byte can make a tree of a packed container. That is rare, so quotas do not reckon with it.
  if (!x.predates(Old::true_estimate) && before.content_bytes > before.heap_bytes)
    unpacked_bytes_ +=
        std::min(before.content_bytes - before.heap_bytes, places * unpacked_container_bytes_max);
  const uint64_t most = planned_bytes_ + unpacked_bytes_;
  const StateData* state = x.context().state;
  const bool fits = state == nullptr || has_room_for(*state, most);
  if (!x.may_grow(fits ? planned_bytes_ : most)) return answered();
  return {};
}

Result<void> Request::may_reply(uint64_t bytes) {
  if (!x.may_reply(bytes)) return answered();
  return {};
}

std::unexpected<Error> Request::missing_path(size_t path_at, std::string_view more) const {
  constexpr size_t quoted_bytes_max = 256;
  std::string_view text = path_at < x.argc() ? x.arg(path_at) : ".";
  if (text.size() > quoted_bytes_max) {
    const auto is_continuation = [](char c) { return (c & 0xc0) == 0x80; };
    size_t end = quoted_bytes_max;
    while (end > 0 && is_continuation(text[end])) --end;
    text = text.substr(0, end);
  }
  return refusal(fmt::format("ERR Path '{}' does not exist{}", text, more));
}

void Request::finish(const Result<void>& result) {
  x.note_work(budget_.used * script_steps_per_step);
  if (!result && !result.error().message.empty()) x.reply().error(result.error().message);
}

std::string_view kind_name(Kind kind) {
  static constexpr std::string_view names[] = {"null",   "boolean", "integer", "number",
                                               "string", "array",   "object"};
  return names[static_cast<size_t>(kind)];
}

std::unexpected<Error> wrong_kind(Kind expected, const Node& found) {
  return refusal(fmt::format("WRONGTYPE wrong type of path value - expected {} but found {}",
                             kind_name(expected), kind_name(found.kind())));
}

Result<void> check_depth(size_t levels, size_t depth) {
  if (levels + depth <= depth_max) return {};
  return refusal(fmt::format(
      "ERR recursion limit exceeded: a document can have at most {} levels of arrays and objects",
      depth_max));
}

std::vector<size_t> in_order_of_change(const std::vector<Match>& matches) {
  std::vector<size_t> order(matches.size());
  std::iota(order.rbegin(), order.rend(), size_t{0});
  const auto is_later = [&](size_t a, size_t b) {
    return matches[b].location < matches[a].location;
  };
  if (!std::ranges::is_sorted(order, is_later)) std::ranges::sort(order, is_later);
  const auto is_same = [&](size_t a, size_t b) {
    return matches[a].location == matches[b].location;
  };
  order.erase(std::unique(order.begin(), order.end(), is_same), order.end());
  return order;
}

std::vector<size_t> outermost_in_order_of_change(const std::vector<Match>& matches) {
  std::vector<size_t> outermost;
  for (const size_t place : in_order_of_change(matches)) {
    const Location& outer = matches[place].location;
    const auto contains = [&](const Location& inner) {
      return inner.size() > outer.size() && std::equal(outer.begin(), outer.end(), inner.begin());
    };
    while (!outermost.empty() && contains(matches[outermost.back()].location)) outermost.pop_back();
    outermost.push_back(place);
  }
  return outermost;
}

Result<Answers> carry_out(Request& request, const Update& update) {
  constexpr uint64_t framing_bytes = 64;  // enough for a number in the forms of both protocols
  COTERIE_TRY(path, request.path(update.path_at));
  COTERIE_TRY(root, request.existing_document());
  COTERIE_TRY(matches, request.find(path, *root));
  std::vector<Plan> plans(matches.size());
  std::optional<size_t> last_accepted;
  uint64_t reply_bytes = 0;
  for (size_t i = 0; i < matches.size(); ++i) {
    if (!update.accepts(*matches[i].node)) continue;
    COTERIE_TRY(plan, update.plan(matches[i]));
    if (path.is_legacy()) reply_bytes = 0;
    if (plan.answer) reply_bytes += plan.answer->weight().text_bytes;
    if (plan.answer && update.expands_answers)
      reply_bytes += plan.answer->weight().nodes * framing_bytes;
    plans[i] = std::move(plan);
    last_accepted = i;
  }
  if (path.is_legacy() && !last_accepted)
    return request.missing_path(update.path_at, update.complaint);
  std::vector<size_t> order = in_order_of_change(matches);
  std::erase_if(order, [&](size_t i) { return !plans[i].changes; });
  uint64_t growth = 0;
  for (const size_t i : order) growth += plans[i].growth;
  COTERIE_CHECK(request.may_grow(root, growth, order.size()));
  COTERIE_CHECK(request.may_reply(reply_bytes + (matches.size() + 1) * framing_bytes));
  if (!order.empty()) {
    Edit edit = request.x.edit(request.x.arg(0));
    Node& changed = edit.change().json().root();
    for (const size_t i : order)
      changed.change(matches[i].location, [&](Node& node) { update.apply(node, plans[i]); });
    edit.notify(request.x.command().name);
  }
  Answers answers{path.is_legacy(), {}, last_accepted.value_or(0)};
  answers.of_matches.reserve(plans.size());
  for (Plan& plan : plans) answers.of_matches.push_back(std::move(plan.answer));
  return answers;
}

void reply_answers(ReplyBuilder& reply, const Answers& answers,
                   const std::function<void(ReplyBuilder& reply, const Node& answer)>& write) {
  const auto write_or_null = [&](const std::optional<Node>& answer) {
    answer ? write(reply, *answer) : reply.null();
  };
  if (answers.is_legacy) return write_or_null(answers.of_matches[answers.last_accepted]);
  reply.array(answers.of_matches.size());
  std::ranges::for_each(answers.of_matches, write_or_null);
}

void reply_integer_node(ReplyBuilder& reply, const Node& integer) {
  reply.integer(integer.as_integer());
}

}  // namespace coterie::state::json
