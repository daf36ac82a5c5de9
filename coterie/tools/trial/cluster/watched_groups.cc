// See watched_groups.h.
#include "coterie/tools/trial/cluster/watched_groups.h"

#include <variant>

#include <fmt/format.h>

#include "coterie/server/node/messages/wire.h"
#include "coterie/server/shard/groups/group_frames.h"
#include "coterie/tools/trial/cluster/group_replicas.h"

namespace coterie::trial {

namespace {
std::string in_group(const GroupName& group, const std::string& reason) {
  return group.id == state::control_group ? reason : fmt::format("group {}: {}", group.id, reason);
}
}  // namespace

WatchedGroups::WatchedGroups(sim::Simulation& simulation, const store::Keyring* keys)
    : simulation_(simulation), stored_(keys) {
  simulation.on_frame(
      [this](NodeId from, const std::vector<Payload>& parts) { heard(from, parts); });
}

void WatchedGroups::took_effect(NodeId node, const sim::DiskEffect& effect) {
  stored_.took_effect(node, simulation_.disk(node), GroupReplicas::prefix_of(effect.name), effect);
}

void WatchedGroups::heard(NodeId from, const std::vector<Payload>& parts) {
  GroupName group;
  Payload frame = parts.at(0);
  size_t used = 1;
  if (node::has_envelope(frame)) {
    const auto envelope = node::open_envelope(frame);
    if (!envelope || envelope->kind != node::EnvelopeKind::of_replica) return;
    group = {envelope->group, envelope->identity};
    if (frame.empty()) frame = parts.at(used++);
  }
  // With more parts it is an append with entries, which promises nothing.
  if (parts.size() != used) return;
  const auto message = node::decode_frame(frame);
  if (message && std::holds_alternative<raft::Message>(*message))
    of(group).promises.said(from, std::get<raft::Message>(*message));
}

const std::vector<WatchedGroups::Checks*>& WatchedGroups::find_touched() {
  for (Checks* group : touched_) group->touched.clear();
  touched_.assign(1, &control_);
  for (NodeId node : simulation_.touched()) {
    const ServedNode* served = served_at(simulation_, node);
    if (served == nullptr) continue;
    for (const GroupId id : served->groups()) {
      const auto& held = *served->group(id);
      Checks& group = id == state::control_group ? control_ : of({id, held.cluster()});
      if (group.touched.empty() && &group != &control_) touched_.push_back(&group);
      const raft::Raft& raft = held.replica()->raft();
      group.touched.push_back(&raft);
      if (raft.role() != raft::Role::leader || raft.term() <= group.newest_led) continue;
      group.newest_led = raft.term();
      ++leaders_;
    }
  }
  return touched_;
}

std::optional<WatchedGroups::Broken> WatchedGroups::look() {
  for (Checks* group : touched_) {
    if (const auto found = look_at(*group))
      return Broken{found->kind, in_group(group->name, found->reason)};
  }
  return {};
}

std::optional<WatchedGroups::Broken> WatchedGroups::look_at(Checks& group) {
  // What a node has said comes before what it leads to.
  if (group.promises.broken()) return Broken{Broken::Kind::promise, *group.promises.broken()};
  if (auto held = group.invariants.observe(group.touched); !held)
    return Broken{Broken::Kind::invariant, held.error().message};
  group.promises.observe(group.touched);
  for (const raft::Raft* raft : group.touched) {
    const node::Replica& replica = *replica_at(simulation_, raft->node(), group.name);
    group.oracle.look(*raft, replica.state());
    group.oracle.look_at_clients(replica.session());
    if (auto reason = group.copies.look(replica)) return Broken{Broken::Kind::promise, *reason};
  }
  if (group.promises.broken()) return Broken{Broken::Kind::promise, *group.promises.broken()};
  return {};
}

std::optional<WatchedGroups::Broken> WatchedGroups::oracles() const {
  for (const auto& [name, group] : all_) {
    const auto& found = group.oracle.broken();
    if (!found) continue;
    return Broken{found->states_differ ? Broken::Kind::state : Broken::Kind::judgement,
                  in_group(name, found->reason)};
  }
  return {};
}

void WatchedGroups::finish_oracles() {
  for (auto& [name, group] : all_) group.oracle.finish();
}

CommandCounts WatchedGroups::counts() const {
  CommandCounts sums;
  for (const auto& [name, group] : all_) {
    for (const auto& [command, count] : group.oracle.counts()) {
      CommandCount& sum = sums[command];
      sum.executed += count.executed;
      sum.succeeded += count.succeeded;
      sum.judged += count.judged;
      sum.over_quota += count.over_quota;
    }
  }
  return sums;
}

}  // namespace coterie::trial
