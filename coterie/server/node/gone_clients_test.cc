// A client that is gone takes nothing, in whole simulated clusters.
#include <gtest/gtest.h>

#include "coterie/server/host/testing/gone_clients_test_util.h"

namespace coterie::node::testing {
namespace {

TEST(GoneClients, TakeNothingAndHoldNobodyUp) {
  using enum Departure;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    for (const Departure departure : {node_stops, node_crashes, node_is_cut_off, clients_leave})
      EXPECT_EQ(workers_depart(seed, departure), "") << seed << " " << static_cast<int>(departure);
  }
}

TEST(GoneClients, TakeNothingWhenTheirNodeReturns) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    EXPECT_EQ(workers_leave_behind_an_unsent_push(seed), "") << seed;
    EXPECT_EQ(workers_leave_after_a_lost_request(seed, false), "") << seed;
    EXPECT_EQ(workers_leave_after_a_lost_request(seed, true), "") << seed;
  }
}

TEST(GoneClients, OneThatStayedFindsItsOfferInASnapshot) {
  EXPECT_EQ(worker_catches_up_by_snapshot(1), "");
}

}  // namespace
}  // namespace coterie::node::testing
