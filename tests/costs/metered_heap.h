// Replaces malloc in a program with one thread, to count what each simulated node takes from it, and how
// many pages of it some work touches. Both are the same on any machine.
#pragma once

#include <cstdint>

namespace coterie::costs {

inline constexpr uint32_t metered_nodes_max = 9;

// From now on, a block belongs to the node that `current_node` names at its allocation, whoever frees it.
// 0 is nobody. REQUIRES: it allocates nothing
void set_heap_owner(uint32_t (*current_node)());

void forget_heap_peaks();
// The most that one node has held since then, beyond what it held then.
uint64_t heap_peak_bytes();

// From now on, the first read or write of each page that the heap has now is counted. It cannot be undone, and a
// system call fails on a page that was not touched: so call it in a child process.
void count_touched_pages();
uint64_t touched_pages();

}  // namespace coterie::costs
