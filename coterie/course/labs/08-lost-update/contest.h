// The limit of compare-and-set on one key that many want to change (optimistic concurrency). Only
// one can win, and all others have read in vain, however many servers there are.
//
// After a change nobody succeeds who has not read anew. Of n that try, each comes by once in a
// round trip, loses, learns the new value, and is back a round trip later; the first one back is
// the next to win. What comes by in the meantime for the first time may win too. The mean time to
// the first of them gives the rate, and the rate how many still wait (a fluid limit: Kurtz, 1970).
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/course/labs/08-lost-update/views.h"

namespace coterie::labs::lost {

class Contest {
 public:
  Contest();

  // Changes of the key in a round trip, when `trying` are at it and `coming` join in that time.
  double changes(double trying, double coming) const;
  // The share of the views that is counted when count_views() ends.
  double counted(const Site& site, uint64_t views, int64_t patience) const;

 private:
  std::vector<double> alone_;  // ln of the chance that one of them is not back by then
  std::vector<double> fresh_;  // of those who come, how many are through by then, for one a trip
};

}  // namespace coterie::labs::lost
