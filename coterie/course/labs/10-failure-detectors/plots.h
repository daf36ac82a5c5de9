// The pictures of this lab, from what was measured.
#pragma once

#include <string>

#include "coterie/course/labs/10-failure-detectors/group.h"
#include "coterie/course/labs/10-failure-detectors/heartbeats.h"
#include "coterie/tools/picture/plot/plot.h"

namespace coterie::labs {

// What the heartbeats of all detectors are like.
struct Conditions {
  Duration timeout;
  double loss = 0;
  Duration mean_delay;

  // By theory, of any timeout.
  double false_alarms_a_day(Duration any) const;
};

// How often the live peer was suspected: "102 times a day", "not once in 100 hours".
std::string often(const Judged& judged);

// Every detector's false alarms over the time that it needs to find a crash.
picture::Plot trade_plot(const Conditions& conditions, const Heartbeats& heartbeats);

// What phi promises, and what comes of it: when waits are as it assumes, when delays have a heavy
// tail, and with `heartbeats` as they are here.
picture::Plot promise_plot(const Conditions& conditions, const Heartbeats& normal,
                           const Heartbeats& heavy, const Heartbeats& heartbeats);

// Messages over the size of a group. With more `effort` larger ones are run.
picture::Plot cost_plot(const Group& group, uint64_t effort, uint64_t seed);

}  // namespace coterie::labs
