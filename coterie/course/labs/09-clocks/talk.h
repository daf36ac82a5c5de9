// Compares the order that each clock gives with happened-before, for every pair
// of events of a random run: sites do things of their own, and now and then send
// each other a message.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/base/time.h"

namespace coterie::labs::order {

struct Talk {
  uint64_t sites = 3;
  uint64_t events = 20;    // at each site, receipts not counted
  double messages = 0.3;   // the share of these that send a message
  Duration skew;           // between the first site's clock, which is right, and the last one's
  Duration way;            // a message's mean time; events are as far apart on average
  bool wall_only = false;  // SiteOptions has it
  bool course_compare = false;  // vector stamps are compared as in course.h
};

// What one clock says of pairs of events.
struct Opinion {
  uint64_t reversed = 0;  // the effect is not stamped later than its cause
  uint64_t invented = 0;  // neither could have caused the other, and yet one has the later stamp
};

// Each pair is counted once. Sums of several runs are sums.
struct Opinions {
  uint64_t pairs = 0;
  uint64_t concurrent = 0;  // neither could have caused the other
  Opinion wall, lamport, hybrid, vector;
  uint64_t not_itself = 0;  // events whose vector stamp does not equal itself

  void add(const Opinions& other);
};

Opinions ask_clocks(const Talk& talk, uint64_t seed);

}  // namespace coterie::labs::order
