// A cluster that a restore or a recovery makes has a new identity, whose last 32 bits are those of the cluster
// that its data come from. So a backup can tell such a cluster from one that has begun empty.
#pragma once

#include <cstdint>

#include "coterie/base/ids.h"

namespace coterie::node {

inline constexpr uint64_t inherited_bits = UINT32_MAX;

constexpr ClusterId descendant_of(ClusterId ancestor, ClusterId random) {
  random.low = (random.low & ~inherited_bits) | (ancestor.low & inherited_bits);
  return random;
}

// Whether they are the same, one descends from the other, or both from a third.
constexpr bool are_related(ClusterId one, ClusterId other) {
  return ((one.low ^ other.low) & inherited_bits) == 0;
}

}  // namespace coterie::node
