// What must hold for the locks of a group after each entry:
//
// - only readers share a lock, and the table's indexes agree with its transactions;
// - nobody waits for a lock that is gone: a transaction in the queue has a rival before it, a command waits
//   for a transaction that still has its locks, and a request for a lock has its place in the queue.
#pragma once

#include <optional>
#include <string>

#include "coterie/server/state/data/state_data.h"

namespace coterie::trial {

// Returns what is wrong.
std::optional<std::string> broken_lock_rule(const state::StateData& group);

}  // namespace coterie::trial
