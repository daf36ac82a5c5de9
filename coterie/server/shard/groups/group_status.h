// What a node knows about the condition of the data groups. The leader of each group tells all nodes
// about once a second, so these figures may be that old.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/shards.h"

namespace coterie::shard {

using node::GroupStatus;

// The slots with more than a 256th of the data, so there are fewer than 256.
std::vector<GroupStatus::LargeSlot> large_slots_of(const state::State& state);
// Fills in what the state says about its memory and its transactions.
void add_condition(GroupStatus& status, const state::State& state, WallTime now);

struct HeardStatus {
  GroupStatus status;
  Instant heard_at;  // by this node's monotonic clock
};

class GroupStatuses {
 public:
  // The last status of a data group, valid within the turn. nullptr: no leader of the group has been heard yet.
  virtual const HeardStatus* status_of(GroupId group) const = 0;
  // The data groups of which this node has a replica, in ascending order.
  virtual std::vector<GroupId> held_here() const = 0;
  // The status of this node's replica of any group. None: the node has no such replica.
  virtual std::optional<node::NodeStatus> replica_status(GroupId group) const = 0;

 protected:
  ~GroupStatuses() = default;
};

// An equal part of a node's ceiling, after a little has been set aside for the control group.
// REQUIRES: replicas > 0. It counts only the replicas of data groups
constexpr uint64_t ceiling_of_data_group(uint64_t ceiling, uint64_t replicas) {
  return (ceiling - ceiling / 32) / replicas;
}

}  // namespace coterie::shard
