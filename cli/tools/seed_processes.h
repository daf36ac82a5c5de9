// Runs each seed of a campaign in a process of its own, several at once. Results come in the order of the seeds,
// so they do not depend on the number of processes.
#pragma once

#include <cstdint>
#include <functional>

#include "coterie/tools/trial/campaign.h"

namespace coterie::cli {

// `take` gets the results of each seed, and returns false to end the campaign. A process that is ended by a
// signal counts as a run with the failure "assertion" or "crash". REQUIRES: this process has one thread
Result<void> run_seeds_apart(const trial::CampaignOptions& options, uint64_t at_once,
                             const std::function<bool(const trial::CampaignResults&)>& take);

}  // namespace coterie::cli
