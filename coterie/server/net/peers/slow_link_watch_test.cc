// Which patterns of reads count as a slow link.
#include "coterie/server/net/peers/slow_link_watch.h"

#include <gtest/gtest.h>

namespace coterie::world {
namespace {

// In one second with a read in each millisecond, of which so many in ten end within a frame.
int reports_of_slow_link(int unfinished) {
  SlowLinkWatch watch;
  int reports = 0;
  for (int ms = 0; ms <= 1'000; ++ms)
    reports +=
        watch.on_read(ms % 10 < unfinished, Instant{seconds(5).ns} + milliseconds(ms)) ? 1 : 0;
  return reports;
}

TEST(SlowLinkWatch, ReportsOneLongFrameAndManyThatFollowEachOther) {
  EXPECT_EQ(reports_of_slow_link(10), 50);
  EXPECT_EQ(reports_of_slow_link(8), 50);
}

TEST(SlowLinkWatch, IsSilentWhileTheLinkHasRoom) {
  EXPECT_EQ(reports_of_slow_link(0), 0);
  EXPECT_EQ(reports_of_slow_link(3), 0);
}

}  // namespace
}  // namespace coterie::world
