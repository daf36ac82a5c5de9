// A rehearsal runs one of the operator's programs, unchanged, against simulated clusters, and checks what the
// manual promises. `coterie sim --everything` has them among its side runs (trial/side/side_runs.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace coterie::rehearsal {

// Each returns what went wrong.

// A standby shows only whole moments of its primary while replies are lost, nodes crash and its follower is
// killed. A planned switch loses nothing. A forced one loses only newer writes, which are listed, and the old
// primary stops.
std::optional<std::string> rehearse_standby(uint64_t seed);

// A mistake is found in a backup and undone, while clients write, replies are lost, nodes crash, slots move and the
// program is killed. No later write is overwritten, and all else is as it was before the mistake.
std::optional<std::string> rehearse_undo(uint64_t seed);

// The one that is the seed's turn. Most seeds have none.
std::optional<std::string> rehearse(uint64_t seed);

}  // namespace coterie::rehearsal
