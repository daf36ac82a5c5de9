// When a node holds its writes back for the next wave.
#include "coterie/server/shard/groups/write_waves.h"

#include <gtest/gtest.h>

namespace coterie::shard {
namespace {

Instant at_us(int64_t us) { return Instant{0} + microseconds(us); }

WriteWaves after_wave(uint64_t writes, uint64_t groups) {
  WriteWaves waves;
  waves.sent({.unsent = writes, .groups = groups, .awaited = groups}, at_us(0));
  return waves;
}

TEST(WriteWaves, WaitForAllGroupsAndThenForTheirClients) {
  WriteWaves waves = after_wave(40, 4);
  EXPECT_GT(waves.opens_at({.unsent = 10, .awaited = 3}, at_us(300)), at_us(500));
  EXPECT_EQ(waves.opens_at({.unsent = 30}, at_us(500)), at_us(800));
  EXPECT_EQ(waves.opens_at({.unsent = 39}, at_us(550)), at_us(800));
  EXPECT_EQ(waves.opens_at({.unsent = 40}, at_us(600)), at_us(600));
}

TEST(WriteWaves, DoNotWaitLongForASilentGroup) {
  WriteWaves waves = after_wave(40, 4);
  EXPECT_EQ(waves.opens_at({.unsent = 1, .awaited = 4}, at_us(1)), at_us(0) + WriteWaves::hold_max);
  EXPECT_EQ(waves.opens_at({.unsent = 10, .awaited = 3}, at_us(300)), at_us(1'200));
  EXPECT_EQ(waves.opens_at({.unsent = 30, .awaited = 1}, at_us(900)), at_us(1'200));
}

TEST(WriteWaves, HoldNothingBehindFewWritesASingleClientOrASingleGroup) {
  for (const auto& [writes, groups] : {std::pair(7u, 2u), {128u, 64u}, {100u, 1u}})
    EXPECT_EQ(after_wave(writes, groups).opens_at({.unsent = 1, .awaited = groups}, at_us(1)),
              at_us(1));
}

TEST(WriteWaves, LeaveAtOnceWhenTheyAreFull) {
  WriteWaves waves = after_wave(40, 4);
  EXPECT_EQ(waves.opens_at({.unsent = 256, .awaited = 4}, at_us(1)), at_us(1));
  EXPECT_EQ(waves.opens_at({.unsent = 1, .unsent_bytes = 1u << 20, .awaited = 4}, at_us(2)),
            at_us(2));
}

}  // namespace
}  // namespace coterie::shard
