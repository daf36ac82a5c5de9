// See node.h. What a node reports about itself, over all its groups.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/host/erasures.h"
#include "coterie/server/host/node.h"
#include "coterie/server/journal/journaled_disk.h"
#include "coterie/server/node/links/peer_paths.h"
#include "coterie/server/node/memory/governor.h"
#include "coterie/server/shard/groups/replica_waits.h"
#include "coterie/server/shard/sharding.h"
#include "coterie/server/state/data/jobs.h"
#include "coterie/server/state/data/standby.h"

namespace coterie::node {

namespace {
constexpr Duration usual_wait_for_leaders = seconds(3);  // after a start

void add_encryption(EncryptionStatus& all, const EncryptionStatus& one) {
  all.plaintext_files += one.plaintext_files;
  all.old_key_files += one.old_key_files;
  all.up_to_date = all.up_to_date && one.up_to_date;
}

void add_saves(SaveStatus& all, const SaveStatus& one) {
  all.last.ms = std::min(all.last.ms, one.last.ms);
  all.changes += one.changes;
  all.damaged_files += one.damaged_files;
  all.replaced_files += one.replaced_files;
  all.scrub_passes += one.scrub_passes;
  all.failed = all.failed || one.failed;
  all.running_for = std::max(all.running_for, one.running_for);
}

// Of another replica on the same node.
void add_replica(NodeStatus& all, GroupId group, const NodeStatus& one) {
  all.log_bytes += one.log_bytes;
  all.log_time = std::max(all.log_time, one.log_time);
  all.recent_sync_ms = std::max(all.recent_sync_ms, one.recent_sync_ms);
  for (const TieringFigure& figure : tiering_figures)
    all.tiering.*figure.field += one.tiering.*figure.field;
  if (one.feature_level.in_force != 0) add_saves(all.saves, one.saves);
  all.disk_full = all.disk_full || one.disk_full;
  if (all.encryption && one.encryption) add_encryption(*all.encryption, *one.encryption);
  if (one.divergence.empty()) return;
  all.divergence +=
      fmt::format("{}group {}: {}", all.divergence.empty() ? "" : "; ", group, one.divergence);
}

// Of a data group, as its leader has announced it.
void add_group(NodeStatus& status, const shard::GroupStatus& group) {
  status.keys += group.keys;
  status.data_bytes += group.bytes;
  status.databases.resize(std::max(status.databases.size(), group.databases.size()));
  for (size_t db = 0; db < group.databases.size(); ++db) {
    status.databases[db].keys += group.databases[db].keys;
    status.databases[db].expiring += group.databases[db].expiring;
  }
}
void add_jobs(NodeStatus& status, const state::ClusterSettings& settings) {
  if (settings.standby_until_ms > 0 && !status.standby)
    status.copied_until = WallTime{settings.standby_until_ms};
  for (const state::JobKind& kind : state::job_kinds) {
    state::JobRecord job = state::JobRecord::parse(settings.*kind.record);
    if (!job.node) continue;
    const auto holder = std::ranges::find(status.members, job.node, &MemberStatus::node);
    const bool answers = holder != status.members.end() && holder->connected && !holder->silent;
    if (job.problem.empty() && !(job.is_held && answers))
      job.problem = job.is_held ? "its node does not answer" : "no node runs it";
    status.jobs.push_back({kind.name, job.node, readable(job.problem, job.problem.size())});
  }
}

}  // namespace

bool Node::reaches_data_group() const {
  if (!sharding_ || !control_.is_off_the_request_path() || !control_.own_trouble().empty() ||
      control_.freshness().users_pending || control_.freshness().has_old_data)
    return false;
  return std::ranges::any_of(groups_->map()->groups, [this](const state::GroupRecord& group) {
    return !group.slots.empty() && groups_->leader(group.id);
  });
}

// A replica cannot catch up with a group that has no majority, and the other groups need not wait for it.
GroupId Node::first_group_behind() const {
  const Duration patience = in_proportion(usual_wait_for_leaders, control_.election_timeout());
  const bool skips_leaderless = reaches_data_group() && first_turn_at_ &&
                                world_.now().monotonic - *first_turn_at_ >= patience;
  if (!control_.freshness().complete_at && (!skips_leaderless || control_.leader()))
    return state::control_group;
  return sharding_ ? first_replica_behind(*groups_, skips_leaderless) : GroupId();
}

std::string Node::not_ready_reason() const {
  std::string reason = trouble_of_replicas();
  if (!reason.empty() || !sharding_) return reason;
  const GroupId group = sharding_->reach.group_out_of_reach();
  if (!group) return {};
  return fmt::format("it cannot reach the leader of group {}: check the links between the nodes",
                     group);
}

void Node::watch_readiness() {
  if (!caught_up_) {
    if (!first_turn_at_) first_turn_at_ = world_.now().monotonic;
    caught_up_ = !first_group_behind();
  }
  if (!sharding_) return;
  const Instant now = world_.now().monotonic;
  if (!sharding_->reach.is_due(now)) return;
  sharding_->reach.turn(
      now, stop_ == Stop::none && trouble_of_replicas().empty() && control_.drain_reason().empty());
}

std::string Node::trouble_of_replicas() const {
  std::string reason = control_.not_ready_reason();
  if (!reason.empty() && caught_up_ && reaches_data_group()) return {};
  if (!reason.empty() || !sharding_) return reason;
  const GroupId behind = caught_up_ ? first_replica_missing(*groups_) : first_group_behind();
  if (caught_up_ && !behind) return {};
  const Group* replica = groups_->replicas().find(behind);
  const bool is_full = replica != nullptr && replica->disk_is_full();
  return fmt::format("its replica of group {} is catching up{}",
                     behind ? behind : state::control_group,
                     is_full ? ", but the disk is full: make room" : "");
}

std::string Node::full_disk_warning() const {
  bool majority = groups_->has_full_disks(state::control_group), own = control_.disk_is_full();
  if (const state::ShardMap* map = groups_->map()) {
    for (const state::GroupRecord& group : map->groups) {
      const Group* replica = groups_->find(group.id);
      majority = majority || groups_->has_full_disks(group.id);
      own = own || (replica != nullptr && replica->disk_is_full());
    }
  }
  const FreeSpace space = control_.consensus().majority_space;
  if (majority) return "the disks of a majority are full: " + space.advice();
  return own ? "the disk of this node is full: make room" : "";
}

MemoryPressure Node::memory_pressure() const {
  return governor_ ? governor_->pressure() : MemoryPressure::none;
}

// The members, the role and the places in the log are the control group's. All else covers the node.
NodeStatus Node::status() const {
  NodeStatus status = control_.status();
  const Catalog* known = catalog();
  const state::ImportRecord* imported =
      known != nullptr ? known->data().current_import.get() : nullptr;
  if (imported != nullptr && imported->is_standby) {
    const state::StandbyPosition position = state::StandbyPosition::parse(imported->position);
    status.standby = {imported->source, std::nullopt, position.is_consistent,
                      imported->owner.starts_with(state::fenced_owner_prefix)};
    if (position.until_ms > 0) status.standby->until = WallTime{position.until_ms};
  } else if (imported != nullptr) {
    status.import_silent_ms = status.log_time.ms - imported->heard_ms;
  }
  if (known != nullptr) add_jobs(status, known->settings());
  for (const auto& [group, replica] : groups_->replicas().all())
    add_replica(status, group, replica->status());
  const NodeOptions& options = control_.options();
  status.process_id = options.process_id;
  status.memory = options.memory_use ? options.memory_use()
                                     : MemoryUse{.allocated_bytes = status.data_bytes,
                                                 .allocated_peak_bytes = status.data_bytes};
  if (governor_) governor_->add_to(status.memory);
  status.not_ready_reason = not_ready_reason();
  status.ready = status.not_ready_reason.empty();
  status.waiting += router_->queues().waiting() + replica_waits_->waiting();
  status.sync_times = sync_times();
  status.erasure = erasures_->status();
  // A detour must not hide a broken link from the operator.
  for (MemberStatus& member : status.members) {
    if (own_world_->network().next_hop(member.node) != member.node) member.connected = false;
  }
  // Files that are being deleted may be under any key.
  if (status.encryption &&
      (groups_->replicas().deletes_files() || storage_->disk().journal().has_old_bytes()))
    status.encryption->up_to_date = false;
  if (const state::ShardMap* map = groups_->map(); map != nullptr && !control_.is_witness()) {
    for (const state::GroupRecord& record : map->groups) {
      if (const shard::HeardStatus* heard = groups_->status_of(record.id))
        add_group(status, heard->status);
    }
  }
  return status;
}

std::optional<uint64_t> Node::state_digest() const {
  const StateSnapshot state = snapshot();
  if (state == nullptr || state->keys_dropped() || control_.is_witness()) return std::nullopt;
  return state->digest();
}

std::vector<GroupDigest> Node::group_digests() const {
  std::vector<GroupDigest> digests;
  for (const auto& [group, replica] : groups_->replicas().all()) {
    const StateSnapshot state = replica->snapshot();
    if (state != nullptr && !state->keys_dropped() && !replica->is_witness())
      digests.push_back({group, replica->cluster(), state->applied(), state->digest()});
  }
  return digests;
}

bool Node::misplaced() const {
  return std::ranges::any_of(held_, [](const auto& one) { return one.second->misplaced(); });
}

bool Node::rejoins() const {
  return std::ranges::any_of(held_, [](const auto& one) { return one.second->rejoins(); });
}

}  // namespace coterie::node
