// The subcommands of COTERIE for clusters with several zones, whose definitions are in coterie.cc.
// See topology/drain.h and clients/bounded_reads.h.
#pragma once

#include <string>

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

Outcome run_coterie_drain(LocalCall& call);
Outcome run_coterie_undrain(LocalCall& call);
Outcome run_coterie_drains(LocalCall& call);
Outcome run_coterie_readonly(LocalCall& call);
Outcome run_coterie_readtoken(LocalCall& call);

// Lines for INFO; empty if neither zones nor drains are in use.
std::string zone_info(const node::NodeStatus& status);

}  // namespace coterie::server
