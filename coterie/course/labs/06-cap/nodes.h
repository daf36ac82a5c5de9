// The seat plan on whole production nodes in a simulated world: sockets' bytes, sessions, Raft, log
// and state machine are the server's.
#pragma once

#include <memory>

#include "coterie/course/labs/06-cap/seat.h"

namespace coterie::labs::split {

struct NodesOptions {
  uint64_t seed = 1;
  NodeId leader = office_a;  // when the sale begins
  // Reads are answered from the replica's own memory, without asking whether it is up to date
  // (READONLY): right only for who wants no more.
  bool own_memory = false;
  bool watched = false;  // for finish()
};

std::unique_ptr<Store> make_nodes(const NodesOptions& options);

}  // namespace coterie::labs::split
