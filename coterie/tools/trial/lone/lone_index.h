// An index that has followed many changes of its keys must answer like one that is made from them anew. The new one
// is asked twice: while it has few keys, so that a search looks into each of the others, and when it is complete.
// The old one also answers in slices, and in a twin (restless_twin.h).
#pragma once

#include <cstdint>

#include "coterie/tools/trial/lone/lone_log.h"

namespace coterie::trial::lone {

Wrong wrong_index(uint64_t seed);

}  // namespace coterie::trial::lone
