// The commands of a Redis that follows the cluster, and those about it (docs/operate/followers.md).
#pragma once

#include <vector>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/topology/topology.h"

namespace coterie::server {

Outcome run_psync(LocalCall& call);
Outcome run_coterie_followers(LocalCall& call);

std::vector<ShownReplica> shown_followers(const Services& services);  // for INFO and ROLE
// For WAIT. True: the other nodes are too few, so followers are counted too, and the client will be answered.
bool awaits_followers(LocalCall& call, const node::ReplicasWanted& wanted);

// For REPLCONF. False: no replica sends this option.
bool take_option_of_follower(LocalCall& call, std::string_view option, std::string_view value);
bool is_no_acknowledgement(Words args);  // those come too often for the audit log

}  // namespace coterie::server
