// Which feature level a leader writes its entries at (base/entry.h). Each node announces the
// highest level that it knows. The leader goes up to a level once all members know it and none
// holds it back, and never goes down. Feature::baseline needs no such agreement, because peers that
// lack it are refused: a majority raises older data to it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>

#include "coterie/base/features.h"
#include "coterie/base/ids.h"
#include "coterie/server/raft/raft.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

// The highest level that a node agrees to. `held_at`: its feature-level-max, or 0.
constexpr uint16_t allowed_level(uint16_t known, uint16_t held_at) {
  return held_at != 0 && held_at < known ? held_at : known;
}

// The lowest level that a node accepts of its peers and its data. Only tests, which need older data, let
// a node know less than the baseline.
constexpr uint16_t least_level(uint16_t known) {
  return std::min(known, first_level_of(Feature::baseline));
}

class FeatureLevels {
 public:
  // `own`: the highest level that this node announces. `bootstrap_level`: that of the
  // BootstrapRecord. `raft` and `state` outlive this object.
  FeatureLevels(const raft::Raft& raft, const state::State& state, NodeId self, uint16_t own,
                uint16_t bootstrap_level)
      : raft_(raft), state_(state), self_(self), own_(own), bootstrap_level_(bootstrap_level) {}

  // Notes the level that a peer has announced. Returns true if the peer is too old for this
  // cluster's log and that was not known before.
  bool heard(NodeId peer, uint16_t level);
  void forget(NodeId peer) {
    announced_.erase(peer);
    held_.erase(peer);
    outdated_.erase(peer);
  }
  // Notes the feature-level-max of a node, which may be this one. 0: it has none.
  void hold(NodeId node, uint16_t level) { held_[node] = level; }
  uint16_t held_at() const;  // the lowest of the members; 0: none has one
  // Like a hold by this node, but nobody is told of it.
  void limit_to(uint16_t level) { limit_ = level; }
  // The control group has committed this level, so even members that are down have agreed to it.
  void follow_cluster(uint16_t level) { of_cluster_ = level; }
  // The highest level that all members know and allow.
  uint16_t known_to_all() const;
  uint16_t agreed() const;  // the level of the state, or the one that it is about to get
  // A lower bound. In a new cluster it is briefly higher than the level of the state.
  uint16_t of_next_write() const;
  // The state is still below the baseline, and may hold data of that time.
  bool has_old_data() const;

  // The level of the entries that this node proposes as the leader.
  uint16_t of_proposals() const { return of_proposals_; }
  // This node has become the leader, and does not know the level of the log until raise().
  void begin_to_lead() { of_proposals_ = 1; }
  // Returns true if of_proposals() has gone above the level of all earlier entries.
  // REQUIRES: the state has applied the entries of all earlier leaders
  bool raise();

 private:
  const raft::Raft& raft_;
  const state::State& state_;
  const NodeId self_;
  const uint16_t own_;
  const uint16_t bootstrap_level_;
  uint16_t limit_ = 0;
  uint16_t of_cluster_ = 0;
  uint16_t of_proposals_ = 1;
  std::map<NodeId, uint16_t> announced_;
  std::map<NodeId, uint16_t> held_;
  std::set<NodeId> outdated_;
};

}  // namespace coterie::node
