// Why a restore would not give all that was asked for. Each reason is a sentence without its full stop.
#pragma once

#include <string>
#include <vector>

#include "cli/transfer/backup_flags.h"
#include "coterie/operate/backup/standby_moment.h"

namespace coterie::cli {

// For a restore of `chosen` that was given neither a chain nor a moment.
std::vector<std::string> losses_of_newer_chains(const StoredBackup& stored,
                                                const backup::Chain& chosen);

// `until_ms`: as in backup::Replayed.
std::vector<std::string> losses_of_moment(const backup::PartHeader& snapshot,
                                          const backup::Moment& moment, int64_t until_ms,
                                          const std::optional<backup::StandbyMoment>& standby);

// Those and more. `end_ms`: of the chain. `now`: by this machine's clock.
std::vector<std::string> losses_of_replay(const backup::Replayed& replayed,
                                          const backup::Moment& moment, int64_t end_ms,
                                          WallTime now);

}  // namespace coterie::cli
