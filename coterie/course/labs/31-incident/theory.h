// What a partition of the primary's site costs, worked out without running it.
#pragma once

#include <algorithm>
#include <optional>

#include "coterie/base/time.h"

namespace coterie::labs::outage_2018 {

// A failover comes one timeout after the last heartbeat, and there are ten heartbeats in a timeout.
// It is that much earlier or later at most, with the messages that it takes.
inline Duration failover_margin(Duration timeout) { return timeout / 5 + milliseconds(300); }

// None: chance decides.
inline std::optional<bool> fails_over(Duration partition, Duration timeout) {
  if (partition > timeout + failover_margin(timeout)) return true;
  if (partition < timeout - failover_margin(timeout)) return false;
  return std::nullopt;
}

// The writes that an asynchronous primary confirms while it is cut off. Their number has a Poisson
// distribution, so this is its mean and its variance.
inline double unreplicated_writes(double rate, Duration writes_on, Duration partition) {
  return rate * std::min(writes_on, partition).seconds();
}

// A round trip to the primary, and from there one to the copy that it waits for.
inline Duration write_time(Duration to_primary, Duration to_copy = {}) {
  return (to_primary + to_copy) * 2;
}

}  // namespace coterie::labs::outage_2018
