// See group.h. What a group reports about itself.
#include <algorithm>

#include "coterie/server/node/group/group.h"
#include "coterie/server/state/data/cluster_settings.h"

namespace coterie::node {

namespace {
constexpr Duration ready_within = seconds(1);  // a read index was granted this lately
constexpr Duration ready_lag_max = seconds(5);

// A read waits about as long as its replica is behind.
Duration tolerated_lag(const ReplicaOptions& options) {
  return std::max(in_proportion(ready_within, options.raft.election_timeout_min),
                  std::min(options.request_timeout / 2, ready_lag_max));
}

void add_replica_status(Replica& replica, NodeStatus& status) {
  const raft::Raft& raft = replica.raft();
  status.leader = replica.leader();
  status.term = raft.term();
  status.commit = raft.commit();
  status.first = raft.first_stored();
  status.last = raft.last_index();
  status.snapshot = raft.snapshot().index;
  status.saves = replica.save_status();
  const state::BackupTimes& backups = replica.state().settings().backups;
  if (backups.taken_ms > 0) status.backups.last = WallTime{backups.taken_ms};
  if (backups.verified_ms > 0) status.backups.last_verified = WallTime{backups.verified_ms};
  status.waiting = replica.session().waiting();
  status.log_bytes = raft.log_bytes();
  // A witness has nothing to apply, so it does not lag while it keeps entries for an absent node.
  status.applied = raft.is_witness() ? raft.commit() : replica.state().applied();
  status.loads_snapshot = replica.state().keys_dropped();
  status.keys = replica.state().keys();
  for (uint8_t db = 0; db < state::databases; ++db) {
    status.databases.push_back({replica.state().keys_in(db), replica.state().expiring_in(db)});
  }
  status.log_time = WallTime{replica.state().now_ms()};
  status.tiering = replica.tiering_status();
  status.data_bytes = replica.state().memory_bytes();
}
}  // namespace

NodeId Group::leader() const {
  if (!replica_ || replica_->raft().hands_over() || claims_.cluster()) return {};
  const NodeId leader = replica_->leader();
  const auto peer = peers_.find(leader);
  return peer == peers_.end() || peer->second.linked ? leader : NodeId{};
}

bool Group::reaches(NodeId node) const {
  const auto peer = peers_.find(node);
  return peer == peers_.end() ? node == options_.node
                              : peer->second.linked && !silent(peer->second);
}

std::string Group::role_text() const {
  if (removed_) return "removed";
  if (!replica_) return "starting";
  const raft::Raft& raft = replica_->raft();
  if (raft.hard_state().damaged) return "damaged";
  if (is_witness()) return raft.may_vote() ? "witness" : "learner";
  if (raft.role() == raft::Role::leader) return "leader";
  const raft::Member* self = raft.membership().find(enrollment_->identity().replica);
  if (self == nullptr || (!self->voter && !self->standby)) return "learner";
  return raft.role() == raft::Role::follower ? "follower" : "candidate";
}

std::string Group::own_trouble() const {
  if (removed_) return "this node was removed from the cluster";
  if (claims_.cluster()) return claims_.reason();
  if (!replica_ && now().monotonic < found_from_ && may_be_claimed())
    return "waiting to hear whether a cluster expects this node";
  if (!replica_) return enrollment_->waiting_for();
  if (has_diverged()) return divergence_.refusal();
  if (doubts_data()) return divergence_.dispute();
  if (replica_->state().keys_dropped()) return "it is loading a snapshot from the leader";
  if (!disks_.recovery_refusal().empty())
    return "the disk is full, and the log needs room to recover from an unclean stop: make room";
  return {};
}

std::string Group::not_ready_reason() const {
  std::string reason = why_reads_wait();
  for (const auto& [node, peer] : peers_) {
    if (!reason.empty() && !peer.too_old.empty()) return reason + "; " + peer.too_old;
  }
  return reason;
}

std::string Group::why_reads_wait() const {
  std::string reason = own_trouble();
  if (!reason.empty()) return reason;
  if (!replica_->raft().leader()) {
    reason = "no leader is known: a majority may be unreachable";
  } else if (!replica_->leader()) {
    reason = "the witness leads until a node with data has caught up with its log";
  } else if (io_.now().monotonic - replica_->last_read_granted() >
             in_proportion(ready_within, election_timeout())) {
    reason = "the leader has not confirmed a read lately";
  } else if (!replica_->is_behind_by_at_most(tolerated_lag(options_.replica))) {
    reason = "it is catching up with the leader";
  }
  if (reason.empty()) return reason;
  if (replica_->majority_space().full) return reason + "; the disks of a majority are full";
  return disk_is_full() ? reason + "; the disk of this node is full" : reason;
}

NodeStatus Group::status() const {
  NodeStatus status;
  status.node = options_.node;
  if (cluster()) status.cluster = cluster().text();
  status.replica = enrollment_->identity().replica.text();
  status.role = role_text();
  status.not_ready_reason = not_ready_reason();
  status.ready = status.not_ready_reason.empty();
  status.recent_sync_ms = log_.recent_sync().seconds() * 1e3;
  status.disk_full = disk_is_full();
  status.feature_level = {replica_ ? replica_->state().feature_level() : uint16_t{0},
                          options_.replica.feature_level,
                          replica_ ? replica_->levels().held_at() : parameters_.feature_level_max};
  if (const store::Keyring* keys = log_.keys()) {
    status.encryption = replica_ ? replica_->snapshotter().renewal().status()
                                 : EncryptionStatus{.key_id = keys->current()};
  }
  const raft::Raft* raft = replica_ ? &replica_->raft() : nullptr;
  if (replica_) add_replica_status(*replica_, status);
  status.roster_version = members_->committed().version;
  for (const auto& [node, address] : members_->listed()) {
    MemberStatus member;
    member.node = node;
    member.peer_address = address;
    member.round_trip = io_.latency(node).round_trip;
    member.slow = io_.latency(node).is_slow;
    const raft::Member* known = raft == nullptr ? nullptr : raft->membership().find(node);
    member.voter = known != nullptr && known->voter;
    member.standby = known != nullptr && known->standby;
    member.witness = known != nullptr ? known->witness : node == options_.node && is_witness();
    member.awaited = known == nullptr || !known->replica;
    const Seat* seat = members_->newest().find(node);
    member.read_replica = seat != nullptr && seat->read_replica;
    if (node == options_.node) {
      member.resp_address = options_.resp_address;
      member.http_address = options_.http_address;
      member.cluster_port = options_.cluster_port;
      member.connected = true;
      member.feature_level_max = parameters_.feature_level_max;
      if (raft != nullptr) member.match = raft->last_index();
    } else if (const auto found = peers_.find(node); found != peers_.end()) {
      const Peer& peer = found->second;
      member.resp_address = peer.hello.resp_address;
      member.http_address = peer.hello.http_address;
      member.cluster_port = peer.hello.cluster_port;
      member.connected = peer.linked;
      member.eventual_commands = peer.hello.eventual_commands;
      member.feature_level_max = peer.hello.feature_level_max;
      member.reported = peer.hello.mark.index;
      member.silent = silent(peer);
      if (raft != nullptr && raft->role() == raft::Role::leader) {
        const auto progress = raft->progress().find(node);
        if (progress != raft->progress().end()) member.match = progress->second.match;
      }
    }
    status.members.push_back(std::move(member));
  }
  divergence_.add_to(status);
  return status;
}

}  // namespace coterie::node
