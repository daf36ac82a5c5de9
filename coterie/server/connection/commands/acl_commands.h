// What the files of ACL share: acl.cc has the subcommands that ask, acl_changes.cc the others.
#pragma once

#include <functional>
#include <string_view>

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

// True: the command is to be held, so that it sees what other nodes have acknowledged (logins.h).
bool waits_for_users(LocalCall& call);

Outcome run_acl_change(LocalCall& call);  // SETUSER, DELUSER and LOAD
void queue_acl_change(Services& services, Transaction& transaction, Words words);
Outcome run_acl_save(LocalCall& call);

// For CONFIG on a stand-in. `write` gets the users as an ACL file.
Outcome save_users(LocalCall& call, const std::function<Result<void>(std::string_view)>& write);
Outcome set_requirepass(LocalCall& call, std::string_view password);

}  // namespace coterie::server
