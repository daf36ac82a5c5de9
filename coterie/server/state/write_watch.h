// Tells the watchers of keyspace/write_watcher.h of the commands that write.
#pragma once

#include "coterie/server/state/keyspace/write_watcher.h"

namespace coterie::state {

class Execution;

// Before any command. Invalidates pointers into the keys if the command writes.
void tell_write_watcher(Execution& execution);
// Before a request that begins with a copy of the keyspace. Likewise.
void tell_write_watcher_of_copy(const Keyspace& keys);

}  // namespace coterie::state
