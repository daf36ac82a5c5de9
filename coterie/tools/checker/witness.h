// Checks the order that the store itself reports (revisions, commit indexes), before any search:
// whether it keeps to the times of the operations and explains their results takes O(n log n). If
// it does, the history holds; if not, nothing is known, for a hint never proves a violation.
#pragma once

#include "coterie/tools/checker/history.h"
#include "coterie/tools/checker/machine.h"
#include "coterie/tools/checker/part.h"

namespace coterie::checker {

// False also when some operation that has happened has no order. Unknown ones without an order are
// taken as not having happened. Of equal orders, what changes nothing comes last.
bool follows_its_order(const History& history, const Part& part, ValuePool& pool);

}  // namespace coterie::checker
