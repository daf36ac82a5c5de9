// Which looks at a process find it busy.
#include "coterie/server/world/busy_watch.h"

#include <gtest/gtest.h>

namespace coterie::world {
namespace {

class Watching : public ::testing::Test {
 protected:
  BusyWatch::Finding look(int64_t now_ms, uint64_t turn, int64_t processor_ms) {
    return watch.look({Instant{0} + milliseconds(now_ms), turn, milliseconds(processor_ms)},
                      milliseconds(100));
  }

  BusyWatch watch;
};

TEST_F(Watching, ShortTurnsAndSleepAreNoWork) {
  EXPECT_FALSE(look(0, 1, 0).sign);
  EXPECT_FALSE(look(20, 2, 20).sign);
  EXPECT_FALSE(look(40, 0, 30).sign);
  EXPECT_FALSE(look(60, 0, 40).sign);
}

TEST_F(Watching, OnlyProgressIsWork) {
  look(0, 1, 0);
  EXPECT_EQ(look(20, 1, 20).worked, milliseconds(20));
  EXPECT_FALSE(look(40, 1, 20).sign);
  const BusyWatch::Finding again = look(60, 1, 25);
  EXPECT_TRUE(again.sign);
  EXPECT_EQ(again.worked, milliseconds(40)) << "it had only waited for a processor";
  EXPECT_EQ(look(5'000, 1, 30).worked, Duration()) << "it was stopped";
}

TEST_F(Watching, EachTurnHasItsOwnLimit) {
  look(0, 1, 0);
  EXPECT_TRUE(look(80, 1, 80).sign);
  EXPECT_FALSE(look(100, 1, 100).sign);
  look(120, 2, 120);
  EXPECT_TRUE(look(140, 2, 140).sign);
}

}  // namespace
}  // namespace coterie::world
