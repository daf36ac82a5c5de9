// A SWIM group at work: how soon somebody notices a crash, how often probes of live members fail,
// and what it costs. Das, Gupta & Motivala 2002; the same by formula.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs {

struct Group {
  size_t members = 100;
  uint32_t helpers = 3;
  double loss = 0;  // of each message
};

// Periods from a crash until somebody begins the probe that finds it, counted from 1.
// `one_watcher`: only the probes of one member count.
lab::Sample periods_to_detection(const Group& group, bool one_watcher, uint64_t crashes,
                                 uint64_t seed);

struct Probing {
  lab::Share unanswered;  // of all probes, though everybody lives
  double messages = 0;    // of a member in a period
  double probes = 0;      // over which that is the mean
};
Probing probe(const Group& group, uint64_t periods, uint64_t seed);

// The messages that a probe takes, and their variance.
lab::Moments expected_cost(const Group& group);

// What heartbeats to everybody take instead.
double heartbeats_of_member(size_t members, uint64_t intervals);

}  // namespace coterie::labs
