// The flags with which a Stage starts its nodes. They stand for the command line of `coterie serve`, and for limits
// that only the code can lower.
#pragma once

#include <map>
#include <string>

#include "coterie/server/connection/context/settings.h"
#include "coterie/server/node/group/node_options.h"

namespace coterie::trial {

// StagedNode reads these itself: audit, tokens, protections, config-file, governor for memory that is short at times,
// and command-us for the time of each command.
void apply_staged_flags(const std::map<std::string, std::string>& flags, server::Settings& settings,
                        node::NodeOptions& options);

}  // namespace coterie::trial
