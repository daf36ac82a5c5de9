// Atomic commitment: all sites that decide a transaction decide the same, none changes its mind,
// and none commits before every participant has voted yes. The checker sees votes and decisions
// only; it knows no protocol.
//
// Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database Systems", 1987,
// section 7.3: AC1 to AC3 are check_atomicity(), and in_doubt() says where AC5 is not yet met.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "coterie/tools/checker/check_result.h"

namespace coterie::checker {

struct CommitEvent {
  enum class Kind : uint8_t { voted_yes, committed, aborted };  // to vote no is to abort
  uint64_t site = 0;
  Kind kind = Kind::voted_yes;
};

// Of one transaction. Sites that have no vote, such as a coordinator or a client, may decide too.
struct CommitHistory {
  std::set<uint64_t> participants = {};
  std::vector<CommitEvent> events = {};  // in the order in which they happened; they may repeat
};

// The first violation; CheckResult::operations are indices into `events`. O(n log n).
CheckResult check_atomicity(const CommitHistory& history);

// The sites that have voted yes and not decided.
std::set<uint64_t> in_doubt(const CommitHistory& history);

}  // namespace coterie::checker
