// Lets a tool load the backup of a cluster with tiering, whose values may not fit into memory. Beyond the
// first 8 MiB they go into a file without a name in $TMPDIR, or else /var/tmp, under a key that only this
// process has. If that file cannot be written or read, the process ends with a message.
#pragma once

#include <memory>

#include "coterie/server/state/values/stored_values.h"

namespace coterie::backup {

std::shared_ptr<state::StoredValues> scratch_values();

// From now on this also holds for a cluster without tiering, beyond the first 32 MiB, so that only the keys and
// small values take memory. REQUIRES: no state has been loaded
void keep_all_values_in_scratch_file();

}  // namespace coterie::backup
