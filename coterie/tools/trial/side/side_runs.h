// Side runs follow a trial (Knobs::side_runs), each in a small world of its own. A whole cluster meets some
// situations only once in thousands of seeds, and others would break the checks that follow its log. They take
// turns:
//
//   - bare Raft machines under dense faults (tools/raft_cluster/raft_chaos.h);
//   - bare logs that share a journal (log_run.h);
//   - an incident that an operator meets on up to four nodes (incidents.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace coterie::trial {

// Returns what went wrong in the side run with this number. It depends on nothing but the two arguments.
std::optional<std::string> run_side(uint64_t seed, uint64_t number);

}  // namespace coterie::trial
