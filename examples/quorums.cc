// How many replicas suffice? Prints how long some, a majority and all of up to five replicas are
// missing, how often a read from too few is stale, and what a cut leaves of the quorums.
#include <fmt/format.h>

#include "coterie/course/algorithms/quorum/chance.h"
#include "coterie/course/algorithms/quorum/sizes.h"
#include "coterie/course/algorithms/quorum/systems.h"

using namespace coterie;
using namespace coterie::quorum;

int main() {
  // Asked for the opposite, so that no nines are rounded away: there is no majority of three when
  // two are down.
  constexpr double year_min = 365 * 24 * 60, down = 0.01;
  fmt::print("Each replica is down 1 % of the time. Minutes a year without ...\n");
  fmt::print("  replicas  any of them  a majority  all of them\n");
  for (const size_t n : {1, 2, 3, 4, 5}) {
    fmt::print("  {:8}  {:11.1f}  {:10.1f}  {:11.1f}\n", n, year_min * all_up(n, down),
               year_min * at_least(n - majority(n) + 1, n, down), year_min * any_up(n, down));
  }

  fmt::print(
      "\nA write waits for w of 3 replicas, a read for r. A read misses the last write ...\n");
  for (const ReadWrite sizes : {ReadWrite{3, 1, 1}, {3, 2, 1}, {3, 2, 2}}) {
    fmt::print("  r = {}, w = {}: {:4.1f} % of the time{}\n", sizes.r, sizes.w,
               100 * stale_read(sizes),
               sizes.reads_meet_writes() ? ", as r + w > 3: it asks one that has it" : "");
  }

  const Nodes here{NodeId(1), NodeId(2)}, there{NodeId(3), NodeId(4), NodeId(5)};
  const Threshold members = majority_of({NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)});
  fmt::print("\nThe network is cut between 1, 2 and 3, 4, 5.\n");
  fmt::print("  1, 2 can decide:     {}\n", members.is_quorum(here) ? "yes" : "no");
  fmt::print("  3, 4, 5 can decide:  {}\n", members.is_quorum(there) ? "yes" : "no");

  fmt::print("\nWhen f replicas may lie, it takes more, and most when data is not signed.\n");
  for (const size_t f : {1, 2}) {
    const size_t some = 3 * f + 1, more = 4 * f + 1;
    fmt::print("  f = {}: quorums of {} of {} for signed data, of {} of {} for any\n", f,
               dissemination(some, f), some, masking(more, f), more);
  }
}
