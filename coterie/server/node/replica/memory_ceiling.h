// How the cluster comes to use the smallest voter's memory ceiling. The ceiling is part of the replicated
// state, since every replica must refuse the same requests (server/state/data/memory_limits.h). Nodes tell
// each other their own; the leader writes it to the log.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/server/node/messages/memory_plan.h"
#include "coterie/server/raft/raft.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

class CeilingProposer {
 public:
  CeilingProposer(NodeId self, NodeCeiling own, uint64_t whole = 0) { heard(self, own, whole); }

  void forget(NodeId node) {
    ceilings_.erase(node);
    tiering_.erase(node);
  }
  void heard_tiering(NodeId node, bool on);
  // `whole`: that of all groups of the node together, as NodeCeiling::cautious; 0: it is the same.
  void heard(NodeId node, NodeCeiling ceiling, uint64_t whole = 0) {
    ceilings_[node] = NodeCeiling{whole > 0 ? whole : ceiling.cautious, ceiling.percent}.bytes();
    settled_for_.reset();
  }
  // False: due() has found nothing to write, and nothing that it depends on has changed since.
  bool may_be_due(const raft::Raft& raft) const { return settled_for_ != raft.membership_index(); }
  // The ceiling that the leader should write now, if any. It falls as soon as one voter needs that,
  // but rises only when all have been heard: the smallest may be the one that is down.
  std::optional<uint64_t> due(const raft::Raft& raft, const state::State& state);
  // Whether the leader should switch ClusterSettings::tiering. It comes into force when all voters want
  // it, or a standby borrows their disks, and ends when none does.
  bool is_tiering_wrong(const raft::Raft& raft, const state::State& state) const;
  // Both append a block to the body of the entry that will have `index`.
  void propose(uint64_t ceiling, Index index, PayloadBuilder& body);
  void propose_tiering(bool on, Index index, PayloadBuilder& body);
  // Another term or feature level has begun.
  void reset() {
    proposed_at_ = {};
    settled_for_.reset();
  }

 private:
  std::map<NodeId, uint64_t> ceilings_;
  std::map<NodeId, bool> tiering_;
  Index proposed_at_;
  std::optional<Index> settled_for_;  // the membership for which the ceiling is right
};

}  // namespace coterie::node
