// What a process that runs one node for each of its groups needs to know of them. See node.h.
#include <utility>

#include "coterie/server/node/member_changes.h"
#include "coterie/server/node/node.h"
#include "coterie/server/node/sites.h"

namespace coterie::node {

bool Node::is_peer(NodeId node) const {
  const auto found = peers_.find(node);
  return identity_.cluster && found != peers_.end() && found->second.heard &&
         found->second.hello.belongs_to() == identity_.cluster;
}

std::vector<NodeId> Node::peers() const {
  std::vector<NodeId> nodes;
  nodes.reserve(peers_.size());
  for (const auto& [node, peer] : peers_) nodes.push_back(node);
  return nodes;
}

bool Node::is_drained(NodeId node) const { return sites_->is_drained(node); }

bool Node::changes_members() const { return member_changes_ && !member_changes_->idle(); }

void Node::set_memory_ceiling(uint64_t bytes) {
  if (std::exchange(options_.replica.memory_ceiling, bytes) == bytes) return;
  if (replica_) replica_->ceiling().heard(options_.node, bytes);
  hello_at_ = {0};
  world_.want_turn();
}

void Node::divide_memory_ceilings(uint64_t divisor) {
  if (replica_) replica_->ceiling().divide_by(divisor);
}

void Node::set_reluctant(bool reluctant) {
  if (replica_) replica_->set_reluctant(reluctant);
}

void Node::set_copy_rate(uint64_t bytes_per_second) {
  if (replica_) replica_->set_copy_rate(bytes_per_second);
}

// The sign names no term of this group. It can only put off an election while its sender is busy, which
// is limited; reads are confirmed by rounds, which it does not answer.
void Node::on_peer_busy(NodeId from) {
  if (phase_ == Phase::closing || !awake() || !same_cluster(from)) return;
  const raft::Raft& raft = replica_->raft();
  on_busy(from, {.term = raft.term(), .leads = raft.leader() == from, .commit = {}});
}

}  // namespace coterie::node
