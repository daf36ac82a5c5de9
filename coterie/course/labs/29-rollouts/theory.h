// The failures that a bad release is expected to cause. The alarm comes with the k-th, and the
// number of requests that the new version has had by then is negative binomial. From that number
// follow the time of the alarm and the requests that the new version gets afterwards, of which a
// binomial number fail. Requests are taken as an even flow. rollout.h uses nothing of this.
#pragma once

#include "coterie/course/lab_runner/statistics.h"
#include "coterie/course/labs/29-rollouts/rollout.h"

namespace coterie::labs::deploy {

// REQUIRES: 0 < bug <= 1, at least 2 servers
lab::Moments expect_failures(Strategy strategy, const Options& options);

}  // namespace coterie::labs::deploy
