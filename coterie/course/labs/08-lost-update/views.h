// Lost updates without any fault: many servers count the views of one page, all at once, and the
// counter shows too few.
//
// Who reads, adds one and writes back overwrites what came in between. Follow the counter back from
// its last write: that was made from what its reader had seen one round trip earlier, which came
// from the last write before. So the counter gains one in each round trip and the pause until the
// next write, whatever the number of views: with `l` views a second and a round trip `w`, 1/(1 + l
// w) of them are counted. A Geiger counter misses as much by its dead time after each click. This
// holds for any distribution of the round trip, as long as views come at random.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/course/labs/08-lost-update/host.h"

namespace coterie::labs::lost {

struct Site {
  uint64_t servers = 100;
  double rate = 10;  // views a second at each
  // There and back, on average; half of it always, the rest exponential
  Duration trip = milliseconds(1);
  Way way = Way::increment;
  bool locked = false, tries_once = false;  // HostOptions has them

  double views_per_s() const { return static_cast<double>(servers) * rate; }
  double crowd() const { return views_per_s() * trip.seconds(); }  // in one round trip
};

// What a steady counter loses with Way::read_write while it gains about `gains`: a share of the
// views that are expected in that time.
double lost_share(const Site& site, uint64_t gains, uint64_t seed);

struct Expected {
  double lost = 0;            // share
  double standard_error = 0;  // of lost_share()
  double views = 0;           // in its time
};
Expected expect_loss(const Site& site, uint64_t gains);

// About so many views come, and for 20 round trips at least. Then the servers have `patience` round
// trips more to finish what they do.
struct Tally {
  uint64_t views = 0;
  uint64_t counted = 0;
  uint64_t commands = 0;  // that it took
};
Tally count_views(const Site& site, uint64_t views, int64_t patience, uint64_t seed);

// One view at each server, at the same moment; or one after the other.
uint64_t count_at_once(uint64_t servers, Way way, bool in_turn = false);

}  // namespace coterie::labs::lost
