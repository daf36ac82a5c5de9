// Three-phase commit: before it commits, the coordinator tells all participants that all have voted
// yes (PRECOMMIT). So nobody commits while a running site is merely prepared, and the survivors of
// a crash can decide alone. The next site in the list takes over and collects their states: if one
// is precommitted it repeats the last two phases, otherwise it aborts.
//
// A site that restarts in doubt has missed some of this, so it takes no part and only asks for the
// decision. When all sites have restarted in doubt, none has decided, and they abort. (The book
// waits only for the site that failed last, at the price of logging who is up.)
//
// Skeen, "Nonblocking Commit Protocols", 1981; Bernstein, Hadzilacos & Goodman 1987, section 7.5.
//
//   Assumes     Synchrony: a message to a running site arrives in less than half the timeout.
//   Guarantees  Atomicity. Every site that does not crash decides, whichever others do.
//   Does not    Survive a partition, a lost message or a pause: each side takes the other for
//               dead, and one may commit while the other aborts.
//   Costs       For n participants 5n messages and five delays.
#pragma once

#include <set>
#include <span>
#include <utility>

#include "coterie/course/algorithms/commit/site.h"

namespace coterie::commit {

class ThreePhase : public Site {
 public:
  // `log`: all that this site has logged before; empty at its first start.
  ThreePhase(SiteOptions options, std::span<const State> log, Now now)
      : Site(std::move(options), log, now), role_(log.empty() ? Role::waits : Role::recovers) {}

  void step(Input&& input, Now now, Effects& out);

 private:
  enum class Role : uint8_t { waits, collects_states, collects_acknowledgements, recovers };

  void time_out(const Turn& turn);
  void receive(NodeId from, Message message, const Turn& turn);
  void follow(NodeId from, Message message, const Turn& turn);
  void take_over(const Turn& turn);
  void apply_termination_rule(const Turn& turn);
  void precommit(const Turn& turn);

  Role role_;
  size_t coordinator_ = 0;      // its rank; the sites before it are taken for dead
  std::set<NodeId> restarted_;  // the other sites that are known to have restarted in doubt
};

}  // namespace coterie::commit
