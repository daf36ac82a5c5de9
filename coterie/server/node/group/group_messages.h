// What the rest of a node tells a group, and what the group reports. Commands enter by the group's port
// (messages/group_port.h).
#pragma once

#include <map>
#include <variant>
#include <vector>

#include "coterie/server/node/messages/memory_pressure.h"
#include "coterie/server/node/replica/free_space.h"
#include "coterie/server/raft/message.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::node {

// These two may also arrive between two commands of an entry.
struct SetPressure {
  MemoryPressure pressure;
  bool is_within_entry = false;
};
struct DropFrozenCopies {};

// The node's replicas share its memory for log entries.
struct SetReplicasOfNode {
  uint64_t count;
};
// So much of the time up to now does not count against the limits of its requests.
struct ExtendRequests {
  Duration time;
};
struct AvoidLeading {
  bool avoids;
};
// For new replicas. 0: there is no limit.
struct LimitCopyRate {
  uint64_t bytes_per_second;
};

// For a backup, as in BackupLog::keep_from.
struct KeepLog {
  Index first;
  uint64_t reader = 0;
};

using GroupOrder = std::variant<SetPressure, DropFrozenCopies, SetReplicasOfNode, ExtendRequests,
                                AvoidLeading, LimitCopyRate, KeepLog>;

// Cheap enough for every turn. All zero: the group has not enrolled this node yet.
struct ConsensusReport {
  Term term = {};
  NodeId leader = {};  // as Raft knows it: it may be a witness, or out of reach
  bool proposing = false;
  bool may_vote = false;
  Index last = {}, commit = {}, membership_index = {};
  uint64_t leased_rounds = 0, read_activity = 0, applied_bytes = 0;  // as in Replica
  uint64_t progress_changes = 0;                                     // PeerProgress::changes()
  FreeSpace majority_space = {};
};

struct MembershipReport {
  struct Follower {
    bool votes = false, answers = false, could_lead = false;
    Index match = {};
    uint64_t snapshot_bytes = 0, snapshot_bytes_left = 0;  // of one that is being sent to it
  };

  raft::Membership newest = {};
  std::vector<NodeId> committed_voters = {};  // with data
  NodeId committed_witness = {};
  bool is_settled = false;  // the newest is committed
  bool hands_over = false;
  std::map<NodeId, Follower> followers = {};  // only a leader knows them
};

struct MemoryReport {
  uint64_t data_bytes = 0;
  uint64_t maxmemory = 0;
  bool has_frozen_copies = false;
  state::MemoryLevel level = state::MemoryLevel::ok;
};

}  // namespace coterie::node
