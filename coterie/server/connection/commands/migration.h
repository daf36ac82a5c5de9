// The commands with which data move in and out (docs/operate/migration.md).
#pragma once

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

Outcome run_coterie_import(LocalCall& call);

// These two serve exports. REPLCONF also passes on what a follower says (following.h).
Outcome run_replconf(LocalCall& call);
Outcome run_sync(LocalCall& call);
Outcome refuse_replication(LocalCall& call);
// In each turn. Under critical pressure it closes the client that is being sent the keys, since a file
// has no place for an error. So it does if a stored value is lost.
void tend_export(Services& services);

}  // namespace coterie::server
