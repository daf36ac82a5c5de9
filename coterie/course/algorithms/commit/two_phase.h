// Two-phase commit: the coordinator asks all participants to prepare, and commits if all vote yes.
// The record in its log is the decision. A participant in doubt asks everybody for it, again and
// again (cooperative termination); one that knows it, or has not voted yet, can help. A coordinator
// that restarts and finds no decision aborts.
//
// Gray, "Notes on Data Base Operating Systems", 1978; in the form of Bernstein, Hadzilacos &
// Goodman 1987, section 7.4.
//
//   Assumes     Nothing of delays. Messages may be lost or repeated; sites restart with their logs.
//   Guarantees  Atomicity, always. Once all failures are repaired, every site decides.
//   Does not    Go on without the coordinator when all participants are in doubt: they are blocked.
//               Nor does a site ever forget a decision, for which it would need acknowledgements.
//   Costs       For n participants 3n messages and three delays.
#pragma once

#include <span>
#include <utility>

#include "coterie/course/algorithms/commit/site.h"

namespace coterie::commit {

class TwoPhase : public Site {
 public:
  // `log`: all that this site has logged before; empty at its first start.
  TwoPhase(SiteOptions options, std::span<const State> log, Now now)
      : Site(std::move(options), log, now) {}

  void step(Input&& input, Now now, Effects& out);
};

}  // namespace coterie::commit
