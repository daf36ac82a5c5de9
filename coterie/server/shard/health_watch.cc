// See health_watch.h.
#include "coterie/server/shard/health_watch.h"

#include <algorithm>

#include "coterie/server/shard/placement/slot_plan.h"

namespace coterie::shard {

namespace {

constexpr Duration progress_look_interval = seconds(1);

bool counts_on(const state::GroupRecord& record, NodeId node) {
  if (record.witness == node) return record.takes_witness();
  return std::ranges::count(record.members, node) > 0 && std::ranges::count(record.nodes, node) > 0;
}

}  // namespace

void HealthWatch::turn(Instant now) {
  if (now < look_at_) return;
  look_at_ = now + progress_look_interval;
  std::map<GroupId, Progress> sources;
  for (const state::SlotMove& move : groups_.map()->moves)
    sources[move.from].slots_left += count_slots(move.slots);
  // What is sent again after a failure is no progress.
  for (const node::MoveReport& report : mover_.reports()) {
    if (sources.contains(report.from) && report.error.empty())
      sources[report.from].sent_bytes += report.sent_bytes;
  }
  for (auto& [group, progress] : sources) {
    const auto before = sources_.find(group);
    const bool stands = before != sources_.end() &&
                        before->second.slots_left == progress.slots_left &&
                        before->second.sent_bytes >= progress.sent_bytes;
    progress.since = stands ? before->second.since : now;
  }
  sources_ = std::move(sources);
}

// Its copies are its voters. The standbys do not count.
node::GroupHealth HealthWatch::health_of_control(const node::Shards& shards) const {
  node::GroupHealth control{groups_.map()->groups.front(),
                            shards.group_status(state::control_group)};
  const node::NodeStatus own = *groups_.replica_status(state::control_group);
  for (const node::MemberStatus& member : own.members) {
    if (!member.voter) continue;
    control.status.voters.push_back(member.node);
    if (!member.connected || member.silent) control.status.unreachable.push_back(member.node);
  }
  control.record.members = control.status.voters;
  control.record.copies = static_cast<uint8_t>(std::min<size_t>(control.status.voters.size(), 255));
  if (const node::StateSnapshot state = groups_.snapshot(state::control_group))
    add_condition(control.status, *state, groups_.now().wall);
  return control;
}

node::ShardHealth HealthWatch::health(const node::Shards& shards) const {
  const state::ShardMap& map = *groups_.map();
  node::ShardWork work = shards.work();
  node::ShardHealth health;
  health.version = map.version;
  health.pending = std::move(work.pending);
  health.problems = std::move(work.problems);
  health.groups.reserve(map.groups.size());
  for (const state::GroupRecord& record : map.groups) {
    node::GroupHealth& group =
        health.groups.emplace_back(record.id == state::control_group
                                       ? health_of_control(shards)
                                       : node::GroupHealth{record, shards.group_status(record.id)});
    group.slots = count_slots(record.slots);
    const node::Group* own = groups_.find(record.id);
    group.is_here = own != nullptr && own->is_enrolled();
    health.own_bytes += own != nullptr ? own->memory().data_bytes : 0;
  }
  health.moves.reserve(map.moves.size());
  for (const state::SlotMove& planned : map.moves) {
    node::MoveHealth move{planned.from, planned.to, count_slots(planned.slots)};
    if (const auto source = sources_.find(move.from); source != sources_.end())
      move.stalled = groups_.now().monotonic - source->second.since;
    for (const node::MoveReport& report : work.moves) {
      if (report.from == move.from && report.to == move.to) move.error = report.error;
    }
    health.moves.push_back(std::move(move));
  }
  health.routing = queues_.counters();
  return health;
}

GroupId first_replica_missing(const NodeGroups& groups) {
  for (const state::GroupRecord& record : groups.map()->groups) {
    const node::Group* group = groups.replicas().find(record.id);
    if (counts_on(record, groups.self()) && groups.leader(record.id) && group != nullptr &&
        !group->is_enrolled())
      return record.id;
  }
  return {};
}

GroupId first_replica_behind(const NodeGroups& groups, bool skips_leaderless) {
  for (const state::GroupRecord& record : groups.map()->groups) {
    if (!counts_on(record, groups.self())) continue;
    const node::Group* group = groups.find(record.id);
    if (skips_leaderless && !groups.leader(record.id) && (group == nullptr || !group->leader()))
      continue;
    if (group == nullptr || !group->not_ready_reason().empty() || !group->freshness().complete_at)
      return record.id;
    const raft::Membership members = group->membership().newest;
    const raft::Member* own = members.find(groups.self());
    if (own == nullptr || !own->voter) return record.id;
  }
  return {};
}

}  // namespace coterie::shard
