// CLUSTER COUNTKEYSINSLOT and CLUSTER GETKEYSINSLOT. In a sharded cluster they ask the slot's group.
#pragma once

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

Outcome run_cluster_keys_in_slot(LocalCall& call);
void queue_keys_in_slot(Services& services, Transaction& transaction, Words words);  // after MULTI

}  // namespace coterie::server
