// What clients miss when their leader crashes, against what can be said without running it.
#include "coterie/course/labs/04-spof/clients.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::failover {

namespace {

TEST(Service, IsMissedAsLongAsTheorySays) {
  for (const size_t replicas : {3, 5}) {
    for (const int64_t timeout_ms : {100, 1'000}) {
      RaftServiceOptions options{replicas, milliseconds(timeout_ms), milliseconds(2)};
      lab::Sample noticed, elected;
      for (uint64_t seed = 0; seed < 400; ++seed) {
        options.seed = mix_seed(replicas, seed);
        const Outage outage = observe_outage(options);
        noticed.add(outage.noticed.seconds());
        elected.add(outage.elected().seconds());
        EXPECT_GE(outage.noticed, options.timeout - options.heartbeat());
      }
      const ExpectedOutage theory = expect_outage(options);
      EXPECT_NEAR(noticed.mean(), theory.noticed_s, 4.5 * noticed.standard_error());
      EXPECT_NEAR(elected.least(), theory.elected_s, 1e-9);
    }
  }
}

TEST(Service, EveryRequestHasAnEnd) {
  for (const uint64_t seed : {1, 2, 3, 4}) {
    const Schedule one = serve_schedule({.seed = seed}, 10'000);
    EXPECT_EQ(one.answered + one.refused + one.done_unheard + one.lost_unheard, 10'000u);
    EXPECT_GE(one.refused, 250u);  // 300 ms, from the last message on
    EXPECT_LE(one.refused, 700u);
  }
  // Who waits longer than the schedule lasts misses the rest of it.
  const RaftServiceOptions patient{.timeout = seconds(20)};
  EXPECT_EQ(serve_schedule(patient, 10'000).refused, 5'000u);
  EXPECT_EQ(expect_missed_s(patient, 1e-3, 5), 5);
}

TEST(Service, ThePictureHasTheWaitOfItsClients) {
  const Told told = tell_outage({});
  int64_t longest_ns = 0;
  for (const picture::ClientOperation& one : told.run.operations) {
    EXPECT_EQ(one.operation.outcome, checker::Outcome::ok);
    longest_ns = std::max(longest_ns, one.operation.returned_ns - one.operation.called_ns);
  }
  EXPECT_GT(longest_ns, told.outage.lasted.ns * 3 / 4);
  EXPECT_GT(told.run.operations.size(), 8u);
}

}  // namespace

}  // namespace coterie::labs::failover
