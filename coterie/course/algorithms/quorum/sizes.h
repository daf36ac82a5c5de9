// The least sizes of quorums, by kind of fault. All follow from one count: two sets of a and b
// replicas, out of n, share at least a + b - n. What they must share depends on what can go wrong:
//
//   replicas that crash      one replica, which remembers              R + W > N, W + W > N
//   lies about signed data   one correct replica: f + 1 of them        n >= 3f + 1 replicas
//   lies about any data      more correct ones than liars: 2f + 1      n >= 4f + 1 replicas
//
// Gifford 1979 (reads and writes); Malkhi & Reiter, "Byzantine quorum systems", 1998, sections 3
// and 4 (dissemination and masking quorums). Cost: to ask a quorum of q takes q messages and as
// many answers, one round trip.
#pragma once

#include <cstddef>

#include "coterie/base/majority.h"

namespace coterie::quorum {

// Any `a` and any `b` of n replicas have that many in common at least.
// REQUIRES: a <= n and b <= n
constexpr size_t least_shared(size_t n, size_t a, size_t b) { return a + b > n ? a + b - n : 0; }

// A value is kept by n replicas; a write waits for w of them, a read for r.
struct ReadWrite {
  size_t n = 3, r = 2, w = 2;

  constexpr bool possible() const { return 1 <= r && r <= n && 1 <= w && w <= n; }
  // R + W > N: a read asks at least one replica that has the newest completed write.
  constexpr bool reads_meet_writes() const { return possible() && least_shared(n, r, w) > 0; }
  // 2W > N: of two writes one learns of the other, so they have an order.
  constexpr bool writes_meet() const { return possible() && least_shared(n, w, w) > 0; }
  // Both rules. Without them a read may be stale: see stale_read() in chance.h.
  constexpr bool strict() const { return reads_meet_writes() && writes_meet(); }

  constexpr bool operator==(const ReadWrite&) const = default;
};

// How many of n replicas may lie, f, so that quorums of them exist.
constexpr size_t most_liars_dissemination(size_t n) { return n == 0 ? 0 : (n - 1) / 3; }
constexpr size_t most_liars_masking(size_t n) { return n == 0 ? 0 : (n - 1) / 4; }

// The least quorum for data that proves itself, by signatures or, as in PBFT, by certificates: any
// two share f + 1. Of n = 3f + 1 replicas these are 2f + 1.
// REQUIRES: liars <= most_liars_dissemination(n); then the correct replicas alone are a quorum
constexpr size_t dissemination(size_t n, size_t liars) { return (n + liars + 2) / 2; }

// The least quorum for any data: any two share 2f + 1, so that a value which f + 1 replicas report
// is true, and the newest true one is reported by as many.
// REQUIRES: liars <= most_liars_masking(n); then the correct replicas alone are a quorum
constexpr size_t masking(size_t n, size_t liars) { return (n + 2 * liars + 2) / 2; }

}  // namespace coterie::quorum
