// Turns the node's answer into the client's reply, for the commands where the two differ
// (ReplyPlan in reply_queue.h).
#pragma once

#include "coterie/server/connection/clients/client.h"

namespace coterie::server {

class Services;

// May move from `plan`. That of an EXEC executes the transaction's local commands.
Reply resolve(Services& services, Client& client, ReplyPlan& plan, Reply answer);

}  // namespace coterie::server
