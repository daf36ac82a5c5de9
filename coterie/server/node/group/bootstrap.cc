// See bootstrap.h.
#include "coterie/server/node/group/bootstrap.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/server/node/replica/feature_levels.h"

namespace coterie::node {

Bootstrap::Bootstrap(NodeId self, ReplicaId replica, std::vector<NodeId> named, bool given_up)
    : self_(self), replica_(replica), named_(std::move(named)), given_up_(given_up) {}

void Bootstrap::heard(const Hello& hello) { heard_[hello.node] = hello; }

bool Bootstrap::may_bootstrap() const {
  if (given_up_ || named_.front() != self_) return false;
  return std::all_of(named_.begin(), named_.end(), [&](NodeId node) {
    if (node == self_) return true;
    const auto found = heard_.find(node);
    return found != heard_.end() && !found->second.cluster && !found->second.given_up &&
           found->second.named == named_;
  });
}

BootstrapRecord Bootstrap::found(ClusterId cluster, uint16_t own_level, bool is_witness) const {
  COTERIE_ASSERT(may_bootstrap());
  BootstrapRecord record{cluster, {}, own_level};
  for (NodeId node : named_) {
    const ReplicaId replica = node == self_ ? replica_ : heard_.at(node).replica;
    record.membership.members.push_back(
        {.node = node,
         .replica = replica,
         .witness = node == self_ ? is_witness : heard_.at(node).witness});
    if (node == self_) continue;
    const Hello& hello = heard_.at(node);
    record.feature_level =
        std::min(record.feature_level, allowed_level(hello.feature_level, hello.feature_level_max));
  }
  return record;
}

std::string why_not_founded(const BootstrapRecord& record) {
  const std::vector<raft::Member>& members = record.membership.members;
  const auto witnesses = std::ranges::count(members, true, &raft::Member::witness);
  if (witnesses == 0) return {};
  if (witnesses > 1) return "a cluster has one witness at most: give --witness to only one node";
  if (members.size() < 3)
    return "a witness needs two voters with data: name three nodes in --cluster";
  return {};
}

std::optional<BootstrapRecord> Bootstrap::record_of(NodeId peer) const {
  const auto found = heard_.find(peer);
  if (found == heard_.end() || found->second.bootstrap.empty()) return {};
  auto record = from_wire<BootstrapRecord>(Payload::copy_of(found->second.bootstrap));
  if (!record || record->cluster != found->second.cluster) return {};
  return *std::move(record);
}

std::optional<BootstrapRecord> Bootstrap::invitation() const {
  for (const auto& [node, hello] : heard_) {
    auto record = record_of(node);
    if (!record) continue;
    const raft::Member* self = record->membership.find(replica_);
    if (self != nullptr && self->node == self_) return record;
  }
  return {};
}

std::string Bootstrap::waiting_for() const {
  if (given_up_) {
    return "this directory's replica was given up: waiting to be taken in as a new one by the rest "
           "of its cluster (if that is lost: coterie recover)";
  }
  for (NodeId node : named_) {
    if (node == self_) continue;
    const auto found = heard_.find(node);
    const std::string name = "node " + std::to_string(node.value);
    if (found == heard_.end()) return "waiting to hear from " + name;
    if (found->second.cluster) return "waiting to be taken in by the cluster of " + name;
    if (found->second.given_up) return "waiting for " + name + ", whose data are not empty";
    if (found->second.named != named_) return name + " was started with other nodes in --cluster";
  }
  return "waiting for node " + std::to_string(named_.front().value) + " to found the cluster";
}

}  // namespace coterie::node
