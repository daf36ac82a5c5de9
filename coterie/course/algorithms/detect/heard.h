// The heartbeat that a detector's rule is given: each that is newer than all before.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/base/time.h"

namespace coterie::detect {

struct Heard {
  uint64_t sequence = 0;
  Instant at;
  std::optional<Instant> previous;  // when the one before came; none in a new incarnation
  bool was_suspected = false;       // the peer was, wrongly
};

}  // namespace coterie::detect
