// The commands of a Redis that follows the cluster, and those about it (docs/operate/followers.md).
#pragma once

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

Outcome run_psync(LocalCall& call);
Outcome run_coterie_followers(LocalCall& call);

// For REPLCONF. False: no replica sends this option.
bool take_option_of_follower(LocalCall& call, std::string_view option, std::string_view value);
bool is_no_acknowledgement(Words args);  // those come too often for the audit log

}  // namespace coterie::server
