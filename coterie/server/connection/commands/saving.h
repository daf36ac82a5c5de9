// SAVE, BGSAVE, BGREWRITEAOF, LASTSAVE and SHUTDOWN. They make a snapshot of the node, or on a stand-in
// the dump that Redis would write (context/dumps.h).
#pragma once

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/node/messages/status.h"

namespace coterie::server {

Outcome run_save(LocalCall& call);
Outcome run_bgsave(LocalCall& call);
Outcome run_bgrewriteaof(LocalCall& call);
Outcome run_lastsave(LocalCall& call);
Outcome run_shutdown(LocalCall& call);

// Of what these commands make.
node::SaveStatus save_status(const NodeContext& context);

}  // namespace coterie::server
