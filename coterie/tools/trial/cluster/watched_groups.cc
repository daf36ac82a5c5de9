// See watched_groups.h.
#include "coterie/tools/trial/cluster/watched_groups.h"

#include <variant>

#include <fmt/format.h>

#include "coterie/server/node/messages/bundle.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/group_frames.h"
#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/cluster/sent_frames.h"

namespace coterie::trial {

namespace {
// Files of one kind differ only in their numbers.
ProtocolStep step_of_disk(NodeId node, const sim::DiskEffect& effect) {
  const size_t dot = effect.name.find('.');
  const std::string_view type =
      effect.name.substr(dot != effect.name.npos ? dot : effect.name.find('-') + 1);
  return {ProtocolStep::Source::disk, hash_of(type, static_cast<uint64_t>(effect.operation)), node};
}

ProtocolStep step_of_message(NodeId from, const node::AnyMessage& message) {
  if (const auto* of_raft = std::get_if<raft::Message>(&message))
    return {ProtocolStep::Source::raft, of_raft->body.index(), from, of_raft->to_node};
  return {ProtocolStep::Source::node, std::get<node::NodeMessage>(message).index(), from};
}

ProtocolStep step_of_group(NodeId from, const Payload& bytes) {
  const auto message =
      shard::decode_message<shard::GroupMessage>(bytes).value_or(shard::GroupMessage());
  const auto* with_topic = std::get_if<shard::TopicMessage>(&message);
  const uint64_t topic = with_topic != nullptr ? static_cast<uint64_t>(with_topic->topic) : 0;
  return {ProtocolStep::Source::group, mix_seed(message.index(), topic), from};
}

std::string in_group(const GroupName& group, const std::string& reason) {
  return group.id == state::control_group ? reason : fmt::format("group {}: {}", group.id, reason);
}
}  // namespace

WatchedGroups::WatchedGroups(sim::Simulation& simulation, const store::Keyring* keys)
    : simulation_(simulation), stored_(keys) {
  simulation.on_frame([this](NodeId from, const std::vector<Payload>& parts) {
    if (!node::is_bundle(parts.at(0))) return heard(from, parts);
    for (const std::vector<Payload>& frame : frames_in(parts)) heard(from, frame);
  });
  simulation.on_last_turn([this](NodeId node) { follow_last_commits(node); });
}

void WatchedGroups::allow_for(const Plan& plan) {
  const Duration distant = microseconds(static_cast<int64_t>(plan.knobs.distant_us));
  shared_.watches_are_local = distant.ns != 0 && has_local_watch(distant);
}

// Its clients may have replies to entries that no other node knows to be committed.
void WatchedGroups::follow_last_commits(NodeId node) {
  const ServedNode* served = served_at(simulation_, node);
  if (served == nullptr) return;
  for (const GroupId id : served->groups())
    of(id, *served->group(id)).oracle.follow_commit(node::inspect(*served->group(id))->raft());
}

void WatchedGroups::took_effect(NodeId node, const sim::DiskEffect& effect) {
  journals_[node].translate(effect, [&](const sim::DiskEffect& plain) {
    stored_.took_effect(node, simulation_.disk(node), GroupReplicas::prefix_of(plain.name), plain);
  });
  if (on_step_ && effect.operation != sim::DiskOperation::read)
    on_step_(step_of_disk(node, effect));
}

void WatchedGroups::follow_steps(std::function<void(const ProtocolStep&)> follower) {
  on_step_ = std::move(follower);
  control_.oracle.follow_operations([this](uint64_t kind, NodeId coordinator) {
    on_step_({ProtocolStep::Source::operation, kind, simulation_.touched().front(), coordinator});
  });
}

auto WatchedGroups::find(GroupId group, ClusterId identity) const -> const Checks* {
  const auto found = all_.find({group, group == state::control_group ? ClusterId() : identity});
  return found == all_.end() ? nullptr : &found->second;
}

void WatchedGroups::heard(NodeId from, const std::vector<Payload>& parts) {
  GroupName group;
  Payload frame = parts.at(0);
  size_t used = 1;
  if (node::has_envelope(frame)) {
    const auto envelope = node::open_envelope(frame);
    if (!envelope || envelope->kind == node::EnvelopeKind::of_node_heartbeat) return;
    group = {envelope->group, envelope->identity};
    if (frame.empty()) frame = parts.at(used++);
    if (envelope->kind != node::EnvelopeKind::of_replica)
      return on_step_ ? on_step_(step_of_group(from, frame)) : void();
  }
  // With more parts it is an append with entries, which promises nothing.
  if (parts.size() != used) return;
  const auto message = node::decode_frame(frame);
  if (message && on_step_) on_step_(step_of_message(from, *message));
  if (message && std::holds_alternative<raft::Message>(*message))
    of(group).promises.said(from, std::get<raft::Message>(*message));
}

const std::vector<WatchedGroups::Checks*>& WatchedGroups::find_touched() {
  for (Checks* group : touched_) group->touched.clear();
  touched_.assign(1, &control_);
  for (NodeId node : simulation_.touched()) {
    if (simulation_.disk(node).options().capacity_bytes < sim::DiskOptions().capacity_bytes)
      control_.oracle.allow_for_full_disks();
    const ServedNode* served = served_at(simulation_, node);
    if (served == nullptr) continue;
    for (const GroupId id : served->groups()) {
      const auto& held = *served->group(id);
      Checks& group = of(id, held);
      if (group.touched.empty() && &group != &control_) touched_.push_back(&group);
      const raft::Raft& raft = node::inspect(held)->raft();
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
    if (&group == &control_) continue;
    const Instant now = served_at(simulation_, raft->node())->node()->now().monotonic;
    if (auto reason = group.is_quiescent.look(replica, now))
      return Broken{Broken::Kind::promise, *reason};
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
