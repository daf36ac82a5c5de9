// How a node divides its memory, and how the cluster comes to use the smallest voter's ceiling. The
// ceiling is part of the replicated state, since every replica must refuse the same requests
// (server/state/data/memory_limits.h). Nodes tell each other their own; the leader writes it to the log.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/server/raft/raft.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

// Shares of the memory that a process may use, in bytes. The buffers have fixed limits besides, which
// are the lower ones on a large machine.
struct MemoryPlan {
  uint64_t ceiling = 0;  // of the data, as the state estimates them
  uint64_t log = 0;      // entries that are kept for a follower that catches up
  uint64_t clients = 0;  // replies and messages that clients have not read
  uint64_t input = 0;    // requests that are incomplete, and as much for those under way
};
MemoryPlan plan_memory(uint64_t limit_bytes);

class CeilingProposer {
 public:
  // A ceiling of 0, here and in heard(), means that the node names none.
  CeilingProposer(NodeId self, uint64_t own_ceiling) : ceilings_{{self, own_ceiling}} {}

  void forget(NodeId node) { ceilings_.erase(node); }
  void heard(NodeId node, uint64_t ceiling) {
    ceilings_[node] = ceiling;
    settled_for_.reset();
  }
  // The group gets only that part of each node's ceiling.
  void divide_by(uint64_t divisor) {
    if (std::exchange(divisor_, divisor) != divisor) settled_for_.reset();
  }
  // False: due() has found nothing to write, and nothing that it depends on has changed since.
  bool may_be_due(const raft::Raft& raft) const { return settled_for_ != raft.membership_index(); }
  // The ceiling that the leader should write now, if any. It falls as soon as one voter needs that,
  // but rises only when all have been heard: the smallest may be the one that is down.
  std::optional<uint64_t> due(const raft::Raft& raft, const state::State& state);
  // Appends a block to the body of the entry that will have `index`.
  void propose(uint64_t ceiling, Index index, PayloadBuilder& body);
  // Another term has begun.
  void reset() {
    proposed_at_ = {};
    settled_for_.reset();
  }

 private:
  std::map<NodeId, uint64_t> ceilings_;
  uint64_t divisor_ = 1;
  Index proposed_at_;
  std::optional<Index> settled_for_;  // the membership for which the ceiling is right
};

}  // namespace coterie::node
