// The checker of queues, in O(n log n) whatever overlaps: nothing comes out that was not put in,
// nothing comes out twice, what went in first comes out first, and a queue that says it is empty
// has not kept anything back. Each follows from linearizability and names a violation; together
// they are less than it.
//
// Henzinger, Sezgin & Vafeiadis, "Aspect-Oriented Linearizability Proofs", 2013, has these as the
// violations of a queue. A pop of unknown outcome may have taken one item, which nobody will see.
#pragma once

#include <optional>

#include "coterie/tools/checker/check_result.h"
#include "coterie/tools/checker/part.h"

namespace coterie::checker {

// Whether the books can be kept: one key, rpush, lpop and llen alone.
bool has_books(const Part& part);

// REQUIRES: has_books(part). Items that were put in more than once are counted, but have no order.
std::optional<Violation> check_books(const History& history, const Part& part,
                                     const ValuePool& pool);

}  // namespace coterie::checker
