// A node that is reduced to a few logs (driven_log.h) and their shared journal. Its disk completes what it is given
// in any order, and is full at times. It is killed, loses power or stops cleanly every few dozen turns. Some runs
// have a weaker --fsync. In the end all writes must be synced, and the logs must notice a damaged journal.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace coterie::trial {

// Returns what went wrong.
std::optional<std::string> run_bare_logs(uint64_t seed);

}  // namespace coterie::trial
