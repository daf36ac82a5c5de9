// Partitions of about one timeout, where chance decides on a failover and the lab claims little,
// and the answers of runs that differ from the incident.
#include "coterie/course/labs/31-incident/replay.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/31-incident/theory.h"
#include "coterie/course/labs/test_run.h"

namespace coterie::labs::outage_2018 {

TEST(IncidentReplay, OnlyAnAsynchronousFailoverLeavesConfirmedWritesBehind) {
  const Duration timeout = seconds(2);
  for (int64_t ms = 1'000; ms <= 5'000; ms += 40) {
    for (const Design design :
         {Design::asynchronous, Design::no_failover, Design::synchronous, Design::raft}) {
      const Replay result = replay({design, milliseconds(40), timeout, static_cast<uint64_t>(ms)},
                                   {milliseconds(ms), seconds(5), 100});
      const std::optional<bool> expected =
          design == Design::asynchronous ? fails_over(milliseconds(ms), timeout) : false;
      EXPECT_TRUE(!expected || *expected == (result.missing > 0))
          << ms << " ms, design " << static_cast<int>(design);
    }
  }
}

TEST(IncidentReplay, NoChoiceIsCalledRightThatTheRunContradicts) {
  EXPECT_EQ(run_briefly("incident").answers[1].choice, 2u);
  EXPECT_FALSE(run_briefly("incident", "promote-anywhere").answers[2].choice);
  EXPECT_FALSE(run_briefly("incident", "", {"partition=2s"}).answers[1].choice);
}

}  // namespace coterie::labs::outage_2018
