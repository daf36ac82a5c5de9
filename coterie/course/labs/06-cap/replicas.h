// The seat plan in a store without a leader: each replica answers for itself, and the last writer
// wins.
#pragma once

#include <memory>

#include "coterie/course/algorithms/replicate/options.h"
#include "coterie/course/labs/06-cap/seat.h"

namespace coterie::labs::split {

struct ReplicasOptions {
  uint64_t seed = 1;
  // How many replicas must answer: one is always there; `all` is what the course calls strong.
  replicate::Level level = replicate::Level::one;
  bool watched = false;  // for finish()
};

std::unique_ptr<Store> make_replicas(const ReplicasOptions& options);

}  // namespace coterie::labs::split
