// The commands that an entry of the log holds.
#pragma once

#include <functional>

#include "coterie/base/entry.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::backup {

// In their order. For a transaction, a routed request and writes of EVENTUAL, it visits
// the commands within.
void each_logged_command(const Entry& entry,
                         const std::function<void(const state::CommandView&)>& visit);

}  // namespace coterie::backup
