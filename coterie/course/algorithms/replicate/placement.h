// Which nodes hold a key: the first n different nodes from the key's place on a ring
// (balance/ring.h) are its replicas, and those that follow stand in for them. Everybody who knows
// the nodes finds the same list, without asking.
//
// DeCandia et al. 2007, section 4.3.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/client/balance/ring.h"

namespace coterie::replicate {

class Placement {
 public:
  // REQUIRES: 1 <= replicas <= nodes.size()
  Placement(std::vector<NodeId> nodes, size_t replicas);

  // All nodes, the replicas first. When every node holds every key, in the order of `nodes`.
  std::vector<NodeId> order(std::string_view key) const;
  bool holds(NodeId node, std::string_view key) const;
  size_t replicas() const { return replicas_; }

 private:
  std::vector<NodeId> nodes_;
  size_t replicas_;
  placement::Ring ring_;  // empty when all hold everything
};

}  // namespace coterie::replicate
