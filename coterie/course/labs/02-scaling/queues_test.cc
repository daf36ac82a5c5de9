// Waiting times against Erlang's formula, and errors that allow for the correlation of waits.
#include "coterie/course/labs/02-scaling/queues.h"

#include <array>
#include <cmath>

#include <gtest/gtest.h>

namespace coterie::labs::scale {

namespace {

TEST(Queues, ErlangsNumbers) {
  EXPECT_NEAR(erlang_c(1, 0.3), 0.3, 1e-12);      // one machine: whoever comes while it is busy
  EXPECT_NEAR(erlang_c(2, 0.5), 1.0 / 3, 1e-12);  // 2 r^2 / (1 + r)
  const Shops shops = expect_shops(0.9);
  EXPECT_NEAR(shops.separate, 10, 1e-12);
  EXPECT_NEAR(shops.common, 2.97, 0.005);
  EXPECT_NEAR(shops.fast, 2.5, 1e-12);
}

// Through all that four independent queues can be: empty, one served, somebody waits.
TEST(Queues, WastedTimeIsThatWithAnIdleMachineAndAWaitingCustomer) {
  for (const double load : {0.1, 0.5, 0.9}) {
    const std::array<double, 3> chance = {1 - load, load * (1 - load), load * load};
    double wasted = 0;
    for (int state = 0; state < 81; ++state) {
      double p = 1;
      bool idle = false, waits = false;
      for (int queue = 0, rest = state; queue < 4; ++queue, rest /= 3) {
        p *= chance[rest % 3];
        idle |= rest % 3 == 0, waits |= rest % 3 == 2;
      }
      if (idle && waits) wasted += p;
    }
    EXPECT_NEAR(expect_shops(load).wasted, wasted, 1e-12);
  }
}

// Whitt 1992: of the mean number in M/M/1 the variance is 2 r (1+r) / (1-r)^4, times services.
TEST(Queues, ErrorsAreThoseOfAQueueThatRemembers) {
  for (const double load : {0.3, 0.7, 0.95}) {
    const uint64_t steps = 1'000'000;
    const double services = steps / (1 + load);
    const double spread = 2 * load * (1 + load) / std::pow(1 - load, 4) / services;
    EXPECT_NEAR(errors_of_shops(load, steps).fast / (std::sqrt(spread) / (4 * load)), 1, 1e-6);
    // Four queues get a quarter of the steps each, and their errors cancel out in part.
    EXPECT_NEAR(errors_of_shops(load, steps).separate / errors_of_shops(load, steps).fast, 4, 1e-6);
  }
}

}  // namespace

}  // namespace coterie::labs::scale
