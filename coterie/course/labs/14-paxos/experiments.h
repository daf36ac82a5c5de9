// The experiments that each of the three protocols goes through, with the same faults at the same
// moments.
#pragma once

#include <cstdint>

#include "coterie/course/lab_runner/statistics.h"
#include "coterie/course/labs/14-paxos/group.h"
#include "coterie/tools/picture/plot/plot.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::consensus {

// Of one command, from the leader's taking it to its commit there.
struct Cost {
  uint64_t delays = 0, messages = 0, disk_writes = 0;
};
Cost cost_of_command(Protocol protocol, const Given& given);

// Given::dead nodes crash at a random moment between two heartbeats. Times count from there.
struct Failovers {
  lab::Sample noticed_ms;   // until a node stands for election or starts a view change
  lab::Sample replaced_ms;  // until another one leads
};
Failovers fail_over(Protocol protocol, const Given& given, uint64_t runs, uint64_t seed);

// A bare majority commits a command. One of them restarts, and then reaches only the nodes that have
// never heard of it. These are given another command.
struct AfterRestart {
  bool goes_on = false;
  uint64_t overwritten = 0;
};
AfterRestart restart_with_the_rest(Protocol protocol, const Given& given, uint64_t seed);

// Commands come at a steady rate while a leader crashes and the next one is cut off. Has no title.
picture::Plot timeline(const Given& given, uint64_t seed);

// A command, a failover and another command, in all three.
picture::Run side_by_side(const Given& given, uint64_t seed);

}  // namespace coterie::labs::consensus
