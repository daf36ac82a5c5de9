// The subcommands of COTERIE for memory quotas and for the limits of users (docs/secure/quotas.md), and the
// section of INFO on them. Changes go through the log. What is shown is this node's state, as with
// CONFIG GET, so it can be seen without a majority too.
#pragma once

#include <string>

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

Outcome run_coterie_change_limits(LocalCall& call);  // SETQUOTA, DELQUOTA and DELLIMITS
Outcome run_coterie_setlimits(LocalCall& call);
Outcome run_coterie_order(LocalCall& call);  // overrides the ORDER of the user
Outcome run_coterie_quotas(LocalCall& call);
Outcome run_coterie_limits(LocalCall& call);

struct NodeFacts;  // node_facts.h
std::string limits_section(const NodeFacts& facts);

}  // namespace coterie::server
