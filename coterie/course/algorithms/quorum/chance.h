// Probabilities that enough replicas are up, and that a read sees the newest write: exact ones, to
// compare simulations with. They assume that replicas fail independently: a rack, a bad release or
// a wrong configuration takes several at once, and then the truth is worse.
//
// Only sums, products and quotients are used, so the results are the same to the last bit
// everywhere. Relative errors stay below about n * 1e-15, for results near 0 too.
#pragma once

#include <cstddef>
#include <functional>
#include <map>

#include "coterie/base/ids.h"
#include "coterie/course/algorithms/quorum/sizes.h"
#include "coterie/course/algorithms/quorum/systems.h"

namespace coterie::quorum {

// Of n independent things, each of which happens with probability p, exactly k or at least k
// happen: the binomial distribution. REQUIRES: 0 <= p <= 1. Takes O(n).
//
// Near 1 a double shows few nines: ask for the opposite. That no majority of 5 is up, each with
// 0.999, is at_least(3, 5, 0.001): three are down.
double exactly(size_t k, size_t n, double p);
double at_least(size_t k, size_t n, double p);

// Of n replicas, each up with that probability. 0 replicas: none is up, and all are.
double any_up(size_t n, double up);
double majority_up(size_t n, double up);
double all_up(size_t n, double up);

// That those which are up are a quorum, of any system and with a probability for each node. Goes
// through all sets of nodes. REQUIRES: 20 nodes at most
double quorum_up(const std::map<NodeId, double>& up,
                 const std::function<bool(const Nodes&)>& is_quorum);

// That a read misses each of the newest `versions` completed writes, when a write is on w random
// replicas, a read asks r random ones, and nothing spreads by itself: (C(n-w, r) / C(n,
// r))^versions. 0 when reads meet writes. Bailis et al., "Probabilistically Bounded Staleness for
// Practical Partial Quorums", 2012, equations 1 and 2: for n = 3, r = w = 1 it is 2/3. REQUIRES:
// sizes.possible(), versions >= 1
double stale_read(const ReadWrite& sizes, size_t versions = 1);

}  // namespace coterie::quorum
