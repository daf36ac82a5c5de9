// FT.AGGREGATE ... WITHCURSOR. Within a transaction or a script, the first reply has all rows instead.
#pragma once

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

bool asks_for_cursor(Words args);
// REQUIRES: nothing is under way through the log
void open_cursor(Services& services, Client& client, const state::CommandDefinition& command,
                 Words args);

}  // namespace coterie::server
