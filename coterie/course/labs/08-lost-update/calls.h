// Counts views over a lossy network: one server, one store. When no answer comes the server does
// not know whether its view was counted. What it does then decides what the counter shows.
#pragma once

#include <cstdint>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::lost {

// What to do when a call times out.
enum class OnSilence : uint8_t {
  give_up,    // and say that it failed
  ask_again,  // as often as it takes
  numbered,   // likewise, with a number by which the store knows the call again
};

struct Calls {
  uint64_t views = 0;
  uint64_t counted = 0;
  lab::Sample per_view;       // how often a view was counted
  lab::Share failed;          // the server says that it could not count
  lab::Share done_after_all;  // of these: the view was counted
};

// Views that come one after the other. `answers_arrive`: only requests are lost. REQUIRES: loss < 1
Calls call_store(double loss, OnSilence what, uint64_t views, uint64_t seed,
                 bool answers_arrive = false);

// The request or the answer is lost.
double expected_failures(double loss);
// Of the failed calls those whose answer was lost, not the request.
double expected_done_after_all(double loss);

}  // namespace coterie::labs::lost
