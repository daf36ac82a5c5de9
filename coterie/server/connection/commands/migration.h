// The commands with which data move in and out (docs/operate/migration.md).
#pragma once

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

Outcome run_coterie_import(LocalCall& call);

// These two serve exports. REPLCONF also passes on what a follower says (following.h).
Outcome run_replconf(LocalCall& call);
Outcome run_sync(LocalCall& call);
Outcome refuse_replication(LocalCall& call);
// In each turn. Fetches stored values for the client that is being sent the keys. If one is lost, it closes
// the client, since a file has no place for an error.
void tend_export(Services& services);

}  // namespace coterie::server
