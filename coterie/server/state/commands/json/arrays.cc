// The commands on arrays within documents. A negative index counts from the end.
#include <algorithm>
#include <utility>

#include "coterie/server/state/commands/json/definitions.h"
#include "coterie/server/state/commands/json/replies.h"
#include "coterie/server/state/commands/json/request.h"
#include "coterie/server/state/json/builder.h"
#include "coterie/server/state/text/errors.h"

namespace coterie::state::json {

namespace {

constexpr std::string_view no_array = " or not an array";

bool is_array_node(const Node& node) { return node.is(Kind::array); }

// The nearest rank from 0 to `last`.
uint32_t nearest_rank(int64_t index, const Node& array, uint32_t last) {
  return static_cast<uint32_t>(
      std::clamp<int64_t>(index < 0 ? index + array.size() : index, 0, last));
}

// `index`: none for the end.
Result<void> insert_values(Request& request, std::optional<int64_t> index, size_t values_at) {
  Builder gathered(Kind::array, Builder::Purpose::reply);
  for (size_t i = values_at; i < request.x.argc(); ++i) {
    COTERIE_TRY(value, request.value(i));
    gathered.push_back(value);
  }
  const Node values = gathered.finish();
  const size_t depth = depth_of(values);
  const Update update{
      .accepts = is_array_node,
      .complaint = no_array,
      .plan = [&](const Match& match) -> Result<Plan> {
        const int64_t size = match.node->size();
        if (index && (*index < -size || *index > size)) return refusal("ERR index out of bounds");
        COTERIE_CHECK(check_depth(match.location.size(), depth));
        COTERIE_CHECK(request.spend(uint64_t{4} * values.size()));
        return Plan{Node::integer(size + values.size()), true, values.weight().content_bytes};
      },
      .apply =
          [&](Node& array, const Plan&) {
            const uint32_t first = nearest_rank(index.value_or(INT64_MAX), array, array.size());
            values.visit(0, [&](uint32_t rank, const std::string_view*, const Node& value) {
              return array.insert(first + rank, value), true;
            });
          }};
  COTERIE_TRY(answers, carry_out(request, update));
  reply_answers(request.x.reply(), answers, reply_integer_node);
  return {};
}

Result<void> json_arrappend(Request& request) { return insert_values(request, std::nullopt, 2); }

Result<void> json_arrinsert(Request& request) {
  COTERIE_TRY(index, request.integer(2));
  return insert_values(request, index, 3);
}

Result<void> json_arrpop(Request& request) {
  const std::optional<ReplyForm> format = format_at(request.x, 1, "STRINGS");
  const ReplyForm form = format.value_or(ReplyForm::text);
  const size_t path_at = format ? 3 : 1;
  if (request.x.argc() > path_at + 2) return refusal(errors::syntax);
  COTERIE_TRY(index, request.integer(path_at + 1, -1));
  const auto rank_in = [&](const Node& array) {
    return nearest_rank(index, array, array.size() - 1);
  };
  const Update update{.path_at = path_at,
                      .accepts = is_array_node,
                      .complaint = no_array,
                      .expands_answers = form == ReplyForm::expanded,
                      .plan = [&](const Match& match) -> Result<Plan> {
                        if (match.node->size() == 0) return Plan();
                        return Plan{match.node->at(rank_in(*match.node)), true};
                      },
                      .apply = [&](Node& array, const Plan&) { array.erase(rank_in(array)); }};
  COTERIE_TRY(answers, carry_out(request, update));
  reply_answers(request.x.reply(), answers, [&](ReplyBuilder& reply, const Node& element) {
    reply_node(reply, element, form);
  });
  return {};
}

struct RankRange {
  uint32_t first = 0, count = 0;
};

// Both ends are included.
RankRange kept_range(const Node& array, int64_t start, int64_t stop) {
  if (array.size() == 0) return {};
  const uint32_t first = nearest_rank(start, array, array.size());
  const uint32_t last = nearest_rank(stop, array, array.size() - 1);
  return first > last ? RankRange() : RankRange{first, last - first + 1};
}

// A tree costs what is removed or what is kept, whichever is less.
void trim_to(Node& array, RankRange kept) {
  constexpr uint32_t copies_per_packed_removal = 8;  // each copies the whole block
  const uint32_t removed = array.size() - kept.count;
  if (kept.count < removed * (array.is_packed() ? copies_per_packed_removal : 1)) {
    Builder rest(Kind::array);
    array.visit(kept.first, [&](uint32_t rank, const std::string_view*, const Node& element) {
      return rank - kept.first < kept.count && (rest.push_back(element), true);
    });
    array = rest.finish();
    return;
  }
  while (array.size() > kept.first + kept.count) array.erase(array.size() - 1);
  while (array.size() > kept.count) array.erase(0);
}

Result<void> json_arrtrim(Request& request) {
  COTERIE_TRY(start, request.integer(2));
  COTERIE_TRY(stop, request.integer(3));
  const Update update{
      .accepts = is_array_node,
      .complaint = no_array,
      .plan = [&](const Match& match) -> Result<Plan> {
        const uint32_t kept = kept_range(*match.node, start, stop).count;
        const uint32_t removed = match.node->size() - kept;
        COTERIE_CHECK(request.spend(uint64_t{4} * std::min(kept, removed)));
        return Plan{Node::integer(kept), removed > 0};
      },
      .apply = [&](Node& array, const Plan&) { trim_to(array, kept_range(array, start, stop)); }};
  COTERIE_TRY(answers, carry_out(request, update));
  reply_answers(request.x.reply(), answers, reply_integer_node);
  return {};
}

// As in Redis, 3 differs from 3.0, and the order of members does not matter. Adds its work to `steps`.
bool is_sought(const Node& node, const Node& sought, uint64_t& steps) {
  ++steps;
  if (node.kind() != sought.kind() || node.size() != sought.size()) return false;
  if (node.is(Kind::string)) {
    if (node.as_string().size() != sought.as_string().size()) return false;
    steps += node.as_string().size() / 256;
    return node.as_string() == sought.as_string();
  }
  if (!node.is_container()) return identical(node, sought);
  return sought.visit(0, [&](uint32_t rank, const std::string_view* name, const Node& child) {
    steps += name != nullptr ? 2 + name->size() / 256 : 1;
    const NodeRef other = name != nullptr ? node.find(*name) : node.child_at(rank);
    return other != nullptr && is_sought(*other, child, steps);
  });
}

// `stop` is not included, and 0 stands for the end. -1: it is not there.
Result<int64_t> first_index(Request& request, const Node& array, const Node& sought, int64_t start,
                            int64_t stop) {
  if (array.size() == 0) return -1;
  const uint32_t end = stop == 0 ? array.size() : nearest_rank(stop, array, array.size());
  int64_t found = -1;
  Result<void> spent;
  array.visit(nearest_rank(start, array, array.size() - 1),
              [&](uint32_t rank, const std::string_view*, const Node& element) {
                uint64_t steps = 0;
                if (rank < end && is_sought(element, sought, steps)) found = rank;
                spent = request.spend(steps);
                return rank < end && found < 0 && spent.has_value();
              });
  COTERIE_CHECK(spent);
  return found;
}

Result<void> json_arrindex(Request& request) {
  if (request.x.argc() > 5) return refusal(errors::syntax);
  COTERIE_TRY(path, request.path(1));
  COTERIE_TRY(sought, request.value(2));
  COTERIE_TRY(start, request.integer(3));
  COTERIE_TRY(stop, request.integer(4));
  COTERIE_TRY(root, request.document());
  if (root == nullptr) return request.missing_path(1);
  COTERIE_TRY(matches, request.find(path, *root));
  if (path.is_legacy()) {
    if (matches.empty()) return request.missing_path(1);
    if (!is_array_node(*matches[0].node)) return wrong_kind(Kind::array, *matches[0].node);
    matches.resize(1);
  }
  Answers answers{path.is_legacy(), std::vector<std::optional<Node>>(matches.size())};
  for (size_t i = 0; i < matches.size(); ++i) {
    if (!is_array_node(*matches[i].node)) continue;
    COTERIE_TRY(index, first_index(request, *matches[i].node, sought, start, stop));
    answers.of_matches[i] = Node::integer(index);
  }
  reply_answers(request.x.reply(), answers, reply_integer_node);
  return {};
}

constexpr CommandDefinition array_definitions[] = {
    {.number = 1730,
     .name = "json.arrappend",
     .arity = -4,
     .flags = flag_write | flag_denyoom,
     .keys = written_key,
     .family = Family::json,
     .summary = "Appends values to each array at a path.",
     .arguments = "key path value [value ...]",
     .run = run<json_arrappend>},
    {.number = 1731,
     .name = "json.arrinsert",
     .arity = -5,
     .flags = flag_write | flag_denyoom,
     .keys = written_key,
     .family = Family::json,
     .summary = "Inserts values before an index of each array at a path.",
     .arguments = "key path index value [value ...]",
     .run = run<json_arrinsert>},
    {.number = 1732,
     .name = "json.arrpop",
     .arity = -2,
     .flags = flag_write,
     .keys = written_key,
     .family = Family::json,
     .summary = "Removes an element of each array at a path, by default the last.",
     .arguments = "key [FORMAT STRINGS | EXPAND1 | EXPAND] [path [index]]",
     .run = run<json_arrpop>},
    {.number = 1733,
     .name = "json.arrtrim",
     .arity = 5,
     .flags = flag_write,
     .keys = written_key,
     .family = Family::json,
     .summary = "Keeps only a range of each array at a path.",
     .arguments = "key path start stop",
     .run = run<json_arrtrim>},
    {.number = 1734,
     .name = "json.arrindex",
     .arity = -4,
     .flags = flag_readonly,
     .keys = read_key,
     .family = Family::json,
     .summary = "The first index of a value in each array at a path.",
     .arguments = "key path value [start [stop]]",
     .run = run<json_arrindex>},
};

}  // namespace

std::span<const CommandDefinition> array_commands() { return array_definitions; }

}  // namespace coterie::state::json
