// External consistency of transactions that carry timestamps: what begins after a write was
// confirmed comes after it in the order of the timestamps, and a read sees exactly the writes up to
// its own timestamp. Since the timestamps name the order, there is nothing to search for.
//
// Corbett et al., "Spanner: Google's Globally-Distributed Database", 2012, section 4.1.2.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/tools/checker/check_result.h"

namespace coterie::checker {

// A committed write, which adds to accounts that begin at 0, or a read of some of them.
struct StampedTransaction {
  Instant began;                     // both in true time, not by a node's clock
  Instant ended = Instant::never();  // never: its client was not told
  int64_t timestamp = 0;
  bool read_only = false;
  std::map<std::string, int64_t> amounts = {};  // by account: what it added, or what it saw
};

// One that begins at the instant at which another ends counts as the later one.
// CheckResult::operations are indices into `history`. O(n log n).
// REQUIRES: began < ended
CheckResult check_external_consistency(const std::vector<StampedTransaction>& history);

}  // namespace coterie::checker
