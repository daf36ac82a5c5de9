// See shard_operator.h.
#include "coterie/tools/torture/shard_operator.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

namespace coterie::torture {

namespace {

constexpr uint64_t slot_count = 16'384;
constexpr uint64_t moved_slots_max = 2'048;  // by one MOVE
constexpr Duration shard_look_interval = milliseconds(300);
constexpr double impatience = 0.03;  // at each look: the chance of a change on top of another

// `ranges` is as "0-99,120". False: it is not.
bool assign_slots(const std::string& ranges, uint64_t group, std::vector<uint64_t>& owners) {
  std::istringstream in(ranges);
  for (uint64_t first = 0; in >> first; in.ignore()) {
    uint64_t last = first;
    if (in.peek() == '-') in.ignore() >> last;
    if (last < first || last >= owners.size()) return false;
    for (uint64_t slot = first; slot <= last; ++slot) owners[slot] = group;
  }
  return in.eof();
}

// Throws if a field is missing or has another type.
Result<ShardList> shard_list_of(const boost::json::value& whole) {
  using boost::json::value_to;
  ShardList list;
  list.version = value_to<uint64_t>(whole.at("version"));
  list.owners.resize(slot_count);
  for (const boost::json::value& group : whole.at("groups").as_array()) {
    const auto id = value_to<uint64_t>(group.at("id"));
    list.groups.push_back({.id = id,
                           .copies = value_to<uint64_t>(group.at("copies")),
                           .members = value_to<std::set<uint64_t>>(group.at("members")),
                           .leaving = group.at("leaving").as_bool()});
    if (!assign_slots(value_to<std::string>(group.at("slots")), id, list.owners))
      return fail(Fault::invalid, fmt::format("the slots of group {} are malformed", id));
    if (!group.at("unreachable").as_array().empty())
      list.unsettled = fmt::format("group {} does not reach all its replicas", id);
    if (group.at("leader").is_null()) list.unsettled = fmt::format("group {} has no leader", id);
  }
  if (!whole.at("settled").as_bool() || !whole.at("problems").as_array().empty())
    list.unsettled = fmt::format("pending: {}, problems: {}", serialize(whole.at("pending")),
                                 serialize(whole.at("problems")));
  if (list.groups.empty()) list.unsettled = "the cluster is not sharded";
  return list;
}

}  // namespace

Result<ShardList> parse_shard_list(std::string_view json) {
  try {
    return shard_list_of(boost::json::parse(json));
  } catch (const std::exception& error) {
    return fail(Fault::invalid,
                fmt::format("the answer to COTERIE SHARD LIST is malformed: {}", error.what()));
  }
}

ShardOperator::ShardOperator(uint64_t nodes, uint64_t shards, uint64_t seed, Ask ask,
                             std::function<void(const std::string&)> note)
    : nodes_(nodes), shards_(shards), random_(seed), ask_(std::move(ask)), note_(std::move(note)) {}

uint64_t ShardOperator::usual_copies() const { return std::min<uint64_t>(nodes_, 3); }

Result<ShardList> ShardOperator::look(uint64_t node) {
  COTERIE_TRY(answer, ask_(node, {"COTERIE", "SHARD", "LIST"}));
  if (answer.is_error()) return fail(Fault::refused, answer.text);
  COTERIE_TRY(list, parse_shard_list(answer.text));
  if (known_ && list.version >= known_->version) count(list);
  return list;
}

void ShardOperator::count(const ShardList& newer) {
  for (size_t slot = 0; slot < slot_count; ++slot)
    counts_.slots += newer.owners[slot] != known_->owners[slot] ? 1 : 0;
  for (const ShardList::Group& group : newer.groups) {
    for (const ShardList::Group& before : known_->groups) {
      if (before.id != group.id || before.members.empty()) continue;
      for (const uint64_t node : group.members)
        counts_.replicas += before.members.contains(node) ? 0 : 1;
    }
  }
  if (newer.unsettled.empty() && newer.version > changed_version_)
    counts_.changes += std::exchange(unfinished_, 0);
  known_ = newer;
}

Result<void> ShardOperator::shard() {
  COTERIE_TRY(list, look(1));
  if (!list.groups.empty()) return {};
  COTERIE_TRY(answer, ask_(1, {"COTERIE", "SHARD", "ADD", "TOTAL", std::to_string(shards_),
                               "COPIES", std::to_string(usual_copies())}));
  if (answer.is_error()) return fail(Fault::refused, answer.text);
  return {};
}

Result<void> ShardOperator::settled() {
  for (uint64_t node = 1; node <= nodes_; ++node) {
    Result<ShardList> list = look(node);
    if (!list || !list->unsettled.empty())
      return fail(Fault::timed_out,
                  fmt::format("node {}: {}", node, list ? list->unsettled : list.error().message));
    if (node == nodes_ && !known_) known_ = *std::move(list);
  }
  return {};
}

void ShardOperator::turn(Instant now, bool may_change) {
  if (!known_ || now < next_look_) return;
  next_look_ = now + shard_look_interval;
  const uint64_t node = 1 + random_.below(nodes_);
  if (!look(node) || !may_change || known_->groups.empty()) return;
  if (!known_->unsettled.empty() && !random_.chance(impatience)) return;
  const Words change = draw_change();
  Words words{"COTERIE", "SHARD"};
  words.insert(words.end(), change.begin(), change.end());
  const Result<resp::Value> answer = ask_(node, words);
  if (answer && !answer->is_error()) {
    ++unfinished_;
    changed_version_ = known_->version;
  }
  note_(fmt::format("at node {}: {}{}", node, fmt::join(words, " "),
                    !answer              ? ": no answer"
                    : answer->is_error() ? ": " + answer->text
                                         : ""));
}

// No group gets fewer copies than usual, because a wipe must leave it a majority.
ShardOperator::Words ShardOperator::draw_change() {
  const std::vector<ShardList::Group>& groups = known_->groups;
  const ShardList::Group& group = groups[random_.below(groups.size())];
  const std::string id = std::to_string(group.id);
  const auto staying = static_cast<uint64_t>(
      std::count_if(groups.begin(), groups.end(), [](const auto& one) { return !one.leaving; }));
  // Even a short run should move slots.
  const uint64_t choice = counts_.slots == 0 ? 9 : random_.below(10);
  if (staying == 1 || (choice < 2 && groups.size() < groups_max(shards_)))
    return {"ADD", "TOTAL", std::to_string(staying + 1), "COPIES", std::to_string(usual_copies())};
  if (choice < 3 && staying >= shards_) return {"REMOVE", id};
  if (choice < 4) return {"REBALANCE"};
  if (choice < 6 && nodes_ > usual_copies()) {
    const uint64_t copies =
        group.copies > usual_copies() ? usual_copies() : std::min<uint64_t>(nodes_, 5);
    return {"SET", id, "COPIES", std::to_string(copies)};
  }
  const uint64_t first = random_.below(slot_count);
  const uint64_t last = std::min(first + random_.below(moved_slots_max), slot_count - 1);
  const ShardList::Group& other = &group == &groups[0] ? groups.back() : groups[0];
  return {"MOVE", fmt::format("{}-{}", first, last),
          known_->owners[first] == group.id ? std::to_string(other.id) : id};
}

}  // namespace coterie::torture
