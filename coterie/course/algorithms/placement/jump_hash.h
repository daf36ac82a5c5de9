// Jump consistent hash. When the buckets grow from n - 1 to n, a key moves to the new one with
// probability 1 / n. A generator seeded by the key says at which n it moves next, so about ln n
// steps find its bucket. It is as even as chance allows and needs no memory, but buckets are
// numbers: only the last one can be taken away.
//
// Lamping and Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014.
#pragma once

#include <cstdint>

namespace coterie::placement {

// From 0 to buckets - 1, the same as the paper's function gives. REQUIRES: buckets > 0
uint32_t jump_hash(uint64_t hash, uint32_t buckets);

}  // namespace coterie::placement
