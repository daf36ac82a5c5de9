// The counting behind HOTKEYS. tests/e2e/sharded/test_hot_keys.py has the command.
#include "coterie/server/connection/statistics/hot_keys.h"

#include <gtest/gtest.h>

namespace coterie::server {
namespace {

TEST(HotKeys, AKeyThatGetsHotLateIsFoundAmongManyOthers) {
  HeavyKeys keys;
  for (int i = 0; i < 40'000; ++i) {
    keys.add(std::to_string(i), 10);
    if (i >= 30'000 && i % 100 == 0) keys.add(std::string(5'000, 'h'), 10);
  }
  const std::vector<WeighedKey> all = keys.top(SIZE_MAX);
  EXPECT_LE(all.size(), HeavyKeys::keys_max);
  EXPECT_EQ(all.at(0).key, std::string(HeavyKeys::key_bytes_max, 'h'));
  EXPECT_LE(all[0].weight, 1'000u);
  EXPECT_GE(all[0].weight, 1'000 - 2 * 401'000 / HeavyKeys::keys_max);
}

TEST(HotKeys, ASessionSamplesItsSlotsUntilItsTimeIsOver) {
  const HostProcess process;
  const uint16_t slot = state::key_slot("a");
  HotKeySession session({.net = true, .duration = seconds(5), .sample = 4, .slots = {{slot, slot}}},
                        process, {});
  const std::string_view keys[] = {"a", "b"};
  for (int i = 0; i < 1'000; ++i) session.add(keys, nullptr, {}, 20);
  const HotKeyFigures::Metric net = session.figures().net_bytes;
  EXPECT_EQ(net.all, 20'000u);
  EXPECT_EQ(net.selected, 10'000u);
  EXPECT_NEAR(static_cast<double>(net.sampled), 2'500, 500);
  ASSERT_EQ(net.keys.size(), 1u);
  EXPECT_EQ(net.keys[0].weight, net.sampled);
  EXPECT_TRUE(session.is_active(Instant() + seconds(4)));
  EXPECT_FALSE(session.is_active(Instant() + seconds(9)));
  EXPECT_EQ(session.elapsed(Instant() + seconds(20)).ms(), 5'000);
}

}  // namespace
}  // namespace coterie::server
