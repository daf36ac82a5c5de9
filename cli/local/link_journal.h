// How `coterie link` reaches the relay of `coterie up`: it appends its rule to a file in the cluster's
// folder, and sends the supervisor a signal. The supervisor's record says how many rules are in force.
#pragma once

#include <csignal>
#include <cstdint>
#include <string>

#include "cli/common/cluster_folder.h"
#include "coterie/tools/relay/link_rules.h"

namespace coterie::cli {

inline constexpr int link_rules_signal = SIGUSR1;

// REQUIRES: relay::parse_link_rule() takes `line`. Fault::io: it cannot be written.
Result<void> append_link_rule(const ClusterFolder& folder, std::string line);

struct GivenLinkRules {
  uint64_t count = 0;
  relay::LinkTable table;  // what they add up to
};
// A line that is unfinished, or is no rule, is left out.
GivenLinkRules read_link_rules(const ClusterFolder& folder, uint64_t nodes);

}  // namespace coterie::cli
