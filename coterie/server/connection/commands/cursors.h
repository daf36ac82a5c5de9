// What the connection adds to searches: the cursor of FT.AGGREGATE, and the time of FT.HYBRID. Within a transaction or
// a script, the first reply has all rows instead, and the time is 0.
#pragma once

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

bool asks_for_cursor(Words args);
// REQUIRES for both: nothing is under way through the log
void open_cursor(Services& services, Client& client, const state::CommandDefinition& command,
                 Words args);
void search_with_time(Services& services, Client& client, const state::CommandDefinition& command,
                      Words args);

}  // namespace coterie::server
