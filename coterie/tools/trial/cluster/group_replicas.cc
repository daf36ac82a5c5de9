// See group_replicas.h.
#include "coterie/tools/trial/cluster/group_replicas.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/log/recovery.h"
#include "coterie/server/log/state_format.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/group_files.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/tools/trial/checks/shared_limits.h"

namespace coterie::trial {

namespace {

std::string prefix_of_group(GroupId group) {
  return group == state::control_group ? "" : shard::file_of_group(group, "");
}

std::optional<std::string> stray_keys(const state::StateData& data) {
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (data.keyspace.records(db) == 0) continue;
    for (uint16_t slot = 0; slot < state::slots; slot = data.keyspace.next_used_slot(db, slot)) {
      if (data.keyspace.slot_size(db, slot) > 0 && !data.shard->owned[slot])
        return fmt::format("holds keys of slot {}, which it does not own", slot);
      bool in_place = true;
      data.keyspace.visit_slot(db, slot, 0, [&](const state::Record& record) {
        return in_place = data.keyspace.slot_of(record.key()) == slot;
      });
      if (!in_place) return fmt::format("holds a key in slot {} that belongs in another", slot);
    }
  }
  return {};
}

std::optional<std::string> wrong_control_voters(const raft::Membership& all) {
  const auto full = std::ranges::count(all.members, false, &raft::Member::read_replica);
  const size_t wanted = full >= 5 ? 5 : std::min<size_t>(static_cast<size_t>(full), 3);
  if (all.voters() == wanted) return {};
  return fmt::format("has {} voters among {} full members", all.voters(), full);
}

size_t planned_voters(const state::GroupRecord& group) {
  return group.nodes.size() + (group.witness ? 1 : 0);
}

}  // namespace

const node::Replica* GroupReplicas::replica(NodeId node, GroupId group) const {
  ServedNode* process = served(node);
  const node::Group* held = process ? process->sharded()->groups().find(group) : nullptr;
  return held == nullptr ? nullptr : node::inspect(held);
}

std::vector<GroupId> GroupReplicas::held_by(NodeId node) const {
  ServedNode* process = served(node);
  if (process == nullptr) return {};
  std::vector<GroupId> groups = process->sharded()->groups().held_here();
  groups.push_back(state::control_group);
  return groups;
}

std::map<GroupId, std::string> GroupReplicas::key_of_each_group() const {
  if (map() == nullptr) return {{state::control_group, "probe"}};
  const std::vector<GroupId> owners = state::slot_owners(*map());
  std::map<GroupId, std::string> keys;
  for (int number = 0; number < 100; ++number) {
    const std::string key = fmt::format("probe{}", number);
    keys.emplace(owners[state::key_slot(key)], key);
  }
  return keys;
}

const state::State& GroupReplicas::state_with(std::string_view key) const {
  const state::ShardMap* known = map();
  if (known == nullptr) return replica(nodes_[0], state::control_group)->state();
  const state::Keyspace& control =
      replica(nodes_[0], state::control_group)->state().data().keyspace;
  const GroupId owner = state::slot_owners(*known)[control.slot_of(key)];
  return replica(members_of(*known->find(owner))[0], owner)->state();
}

const state::ShardMap* GroupReplicas::map() const {
  const state::ShardMap* newest = nullptr;
  for (NodeId node : nodes_) {
    const node::Replica* control = replica(node, state::control_group);
    const state::ShardMap* known = control ? state::shard_map(control->state().data()) : nullptr;
    if (known != nullptr && (newest == nullptr || known->version > newest->version)) newest = known;
  }
  return newest;
}

std::optional<NodeId> GroupReplicas::leader_of(GroupId group) const {
  std::optional<std::pair<Term, NodeId>> newest;
  for (NodeId node : nodes_) {
    const node::Replica* held = replica(node, group);
    if (held != nullptr && held->raft().role() == raft::Role::leader)
      newest = std::max(newest, std::optional(std::pair(held->raft().term(), node)));
  }
  return newest ? std::optional(newest->second) : std::nullopt;
}

const std::vector<NodeId>& GroupReplicas::members_of(const state::GroupRecord& group) const {
  return group.id == state::control_group ? nodes_ : group.nodes;
}

bool GroupReplicas::is_whole(const state::GroupRecord& group, NodeId node) const {
  const node::Replica* held = replica(node, group.id);
  if (held == nullptr) return false;
  const raft::Raft& raft = held->raft();
  if (!raft.may_vote() || raft.membership().voters() != members_of(group).size()) return false;
  // Until its disk knows that it is healed, a crash makes it damaged again.
  const std::string file = prefix_of_group(group.id) + std::string(store::state_file);
  const sim::SimDisk& disk = simulation_.disk(node);
  if (!disk.exists(file)) return false;
  const auto scan = store::scan_state(disk.content(file), raft.replica());
  return scan && scan->state && !scan->state->hard_state.damaged;
}

bool GroupReplicas::are_whole() const {
  const state::ShardMap* known = map();
  // After a restart of all nodes, the groups are there before any node has applied the map.
  if (known == nullptr)
    return std::ranges::all_of(nodes_, [&](NodeId node) { return held_by(node).size() <= 1; });
  const auto data_groups = std::span(known->groups).subspan(1);
  const auto is_in_place = [](const state::GroupRecord& group) {
    return group.nodes.size() >= 3 && std::ranges::is_permutation(group.nodes, group.members);
  };
  return std::ranges::all_of(data_groups, is_in_place) &&
         std::ranges::all_of(data_groups, [&](const state::GroupRecord& group) {
           return std::ranges::all_of(group.nodes,
                                      [&](NodeId node) { return is_whole(group, node); });
         });
}

std::optional<NodeId> GroupReplicas::some_leader(uint64_t seed) const {
  const state::ShardMap* known = map();
  return leader_of(known ? known->groups[seed % known->groups.size()].id : state::control_group);
}

std::string GroupReplicas::some_prefix(NodeId node, uint64_t seed) const {
  const std::vector<GroupId> held = held_by(node);
  return held.empty() ? "" : prefix_of_group(held[seed % held.size()]);
}

std::string GroupReplicas::prefix_of(std::string_view file) {
  const auto parsed = shard::parse_file_of_group(file);
  return parsed ? prefix_of_group(parsed->first) : "";
}

std::optional<std::string> GroupReplicas::unsettled(const state::GroupRecord& group) const {
  const std::optional<NodeId> leader = leader_of(group.id);
  if (!leader) return "has no leader";
  const node::Replica& leading = *replica(*leader, group.id);
  if (leading.raft().is_witness()) return "is led by the witness";
  const node::Replica* control = replica(*leader, state::control_group);
  if (group.id != state::control_group && control != nullptr &&
      control->raft().membership().witness() && leading.raft().membership().voters() % 2 == 0)
    return "has an even number of voters, although the cluster has a witness";
  for (NodeId node : members_of(group)) {
    const node::Replica* held = replica(node, group.id);
    const bool all_vote = group.id != state::control_group;  // which may have read replicas
    if (held == nullptr ||
        (all_vote &&
         (!held->raft().may_vote() || held->raft().membership().voters() != planned_voters(group))))
      return fmt::format("waits for node {} to be one of {} voters", node,
                         members_of(group).size());
    if (held->state().applied() != leading.raft().last_index())
      return fmt::format("waits for node {} to apply all entries", node);
  }
  if (group.id == state::control_group && group.slots.empty()) {
    if (auto reason = wrong_control_voters(leading.raft().membership())) return reason;
  }
  const auto& shard = leading.state().data().shard;
  if (shard == nullptr) return group.slots.empty() ? std::nullopt : std::optional("has no slots");
  const auto is_current = [](const auto& source) { return source.second.current != nullptr; };
  if (shard->imports != nullptr && std::ranges::any_of(shard->imports->sources, is_current))
    return "keeps an import";
  if (shard->locks.all().empty()) return {};
  const state::GroupTransaction& left = shard->locks.all().begin()->second;
  constexpr const char* what[] = {"a place in a queue", "the locks", "the decision"};
  return fmt::format("keeps {} of transaction {} of node {}, whose home is group {}",
                     what[static_cast<size_t>(left.stage)], left.id.number, left.id.node,
                     left.home);
}

std::optional<std::string> GroupReplicas::left_behind(const state::ShardMap& map,
                                                      NodeId node) const {
  for (const std::string& file : simulation_.disk(node).names()) {
    const auto parsed = shard::parse_file_of_group(file);
    if (!parsed) continue;
    const state::GroupRecord* group = map.find(parsed->first);
    if (group == nullptr || (std::ranges::count(group->nodes, node) == 0 && group->witness != node))
      return fmt::format("node {} keeps the file {} of a group that has left it", node, file);
  }
  return {};
}

std::optional<std::string> GroupReplicas::unsettled() const {
  const state::ShardMap* known = map();
  if (known == nullptr) return "the cluster is not sharded";
  for (const state::GroupRecord& group : known->groups) {
    if (auto reason = unsettled(group)) return fmt::format("group {} {}", group.id, *reason);
  }
  for (NodeId node : nodes_) {
    if (auto reason = left_behind(*known, node)) return reason;
  }
  const node::ShardWork work = served(nodes_[0])->sharded()->shards()->work();
  if (!work.settled()) return "the map is not settled: " + work.pending[0];
  std::vector<const state::State*> states;
  states.reserve(known->groups.size());
  for (const state::GroupRecord& group : known->groups)
    states.push_back(&replica(*leader_of(group.id), group.id)->state());
  return unsettled_limits(states);
}

std::optional<std::string> GroupReplicas::still_awake() const {
  for (const NodeId node : nodes_) {
    for (const GroupId group : held_by(node)) {
      if (group != state::control_group && !served(node)->group(group)->is_quiescent())
        return fmt::format("the idle group {} does not rest on node {}", group, node);
    }
  }
  return {};
}

std::optional<std::string> GroupReplicas::wrong_at_rest() const {
  state::SlotSet all;
  Payload rules;
  for (const state::GroupRecord& group : map()->groups) {
    const std::vector<NodeId>& members = members_of(group);
    const state::State& first = replica(members[0], group.id)->state();
    for (NodeId node : members) {
      if (!replica(node, group.id)->raft().is_witness() &&
          replica(node, group.id)->state().digest() != first.digest())
        return fmt::format("nodes {} and {} hold different states of group {}", members[0], node,
                           group.id);
    }
    if (!group.zones.empty() && std::ranges::count(members, NodeId(1)) > 0)
      return fmt::format("group {} has a replica outside its zone", group.id);
    if (first.data().shard == nullptr) continue;
    const state::SlotSet& owned = first.data().shard->owned;
    if (owned != state::slot_set_of(group.slots)) {
      return fmt::format("group {} owns the slots {}, and the map says {}", group.id,
                         state::slot_ranges_text(state::ranges_of(owned)),
                         state::slot_ranges_text(group.slots));
    }
    if ((all & owned).any()) return fmt::format("group {} shares slots with another", group.id);
    all |= owned;
    const Payload own_rules = state::encode_prefix_rules(first.data().keyspace.prefix_rules());
    if (group.id == state::control_group) rules = own_rules;
    if (owned.any() && own_rules != rules)
      return fmt::format("group {} has other prefix rules than the control group", group.id);
    if (auto reason = stray_keys(first.data()))
      return fmt::format("group {} {}", group.id, *reason);
  }
  for (const state::Pin& pin : map()->pins) {
    if (!state::slot_set_of(map()->find(pin.group)->slots)[state::key_slot(pin.tag)])
      return fmt::format("the tag {} is not in group {}, to which it is pinned", pin.tag,
                         pin.group);
  }
  if (!all.all())
    return "no group owns the slots " + state::slot_ranges_text(state::ranges_of(~all));
  return {};
}

std::string GroupReplicas::standing() const {
  const state::ShardMap* known = map();
  if (known == nullptr) return "";
  std::string text;
  for (const state::GroupRecord& group : known->groups) {
    text += fmt::format("; group {} (planned on {}):", group.id, fmt::join(members_of(group), ","));
    for (NodeId node : nodes_) {
      const node::Replica* held = replica(node, group.id);
      if (held == nullptr) continue;
      const raft::Raft& raft = held->raft();
      text += fmt::format(" node {} {} in term {} at {} of {}{},", node,
                          raft::role_name(raft.role()), raft.term(), held->state().applied(),
                          raft.last_index(), raft.may_vote() ? "" : " without a vote");
    }
    text.pop_back();
  }
  return text;
}

}  // namespace coterie::trial
