// Keeps the memory that waits to be freed (reclaim.h) within bounds. Without this, one entry could
// make and drop large values again and again while the data stay small. No result depends on it.
#pragma once

#include <cstddef>
#include <cstdint>

namespace coterie::state {

// To be called after a command if anything waits to be freed. `pieces_before` is the backlog when
// the command began, and `growth` what it did to the estimate of the data.
//
// What the command has dropped is freed at once, unless the data have shrunk much: then it was a
// temporary result, which took longer to make, or it is small. And all is freed when the data have
// grown by `growth_max` while something was waiting.
void pace_reclaiming(size_t pieces_before, int64_t growth, uint64_t growth_max);

}  // namespace coterie::state
