// What all replicas and clients of PBFT must agree on beforehand. Castro and Liskov, "Practical
// Byzantine Fault Tolerance", 1999, sections 4 and 4.3.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/base/ids.h"
#include "coterie/course/algorithms/quorum/sizes.h"

namespace coterie::pbft {

// `Group{7}` tolerates as many as 7 replicas can. A larger `faulty` or a smaller `quorum` than the
// defaults voids the guarantees.
struct Group {
  size_t replicas = 4;                                                  // nodes 1 to `replicas`
  size_t faulty = coterie::quorum::most_liars_dissemination(replicas);  // f
  size_t quorum = coterie::quorum::dissemination(replicas, faulty);     // 2f + 1 of 3f + 1
  size_t clients = 2;                                                   // the nodes after them
  uint64_t checkpoint_interval = 100;
  uint64_t window = 2 * checkpoint_interval;  // sequence numbers above the stable checkpoint

  NodeId primary(uint64_t view) const { return NodeId(1 + view % replicas); }
  NodeId client(size_t i) const { return NodeId(replicas + 1 + i); }  // from 0
  bool is_replica(NodeId node) const { return node && node.value <= replicas; }
  bool is_client(NodeId node) const { return node >= client(0) && node < client(clients); }
  bool in_window(uint64_t sequence, uint64_t stable) const {
    return sequence > stable && sequence - stable <= window;
  }
};

}  // namespace coterie::pbft
