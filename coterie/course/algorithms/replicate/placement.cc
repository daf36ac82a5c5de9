// See placement.h.
#include "coterie/course/algorithms/replicate/placement.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/digest.h"

namespace coterie::replicate {

Placement::Placement(std::vector<NodeId> nodes, size_t replicas)
    : nodes_(std::move(nodes)), replicas_(replicas) {
  COTERIE_ASSERT(1 <= replicas_ && replicas_ <= nodes_.size());
  if (replicas_ < nodes_.size()) ring_ = placement::Ring(nodes_);
}

std::vector<NodeId> Placement::order(std::string_view key) const {
  return ring_.size() == 0 ? nodes_ : ring_.preference_list(hash_of(key), nodes_.size());
}

bool Placement::holds(NodeId node, std::string_view key) const {
  if (ring_.size() == 0) return true;
  const std::vector<NodeId> holders = ring_.preference_list(hash_of(key), replicas_);
  return std::find(holders.begin(), holders.end(), node) != holders.end();
}

}  // namespace coterie::replicate
