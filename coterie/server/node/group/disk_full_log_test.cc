// A disk that is full and has room in turns is logged once, by the rule alone and by a node.
#include "coterie/server/node/group/disk_full_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {
namespace {

using ::testing::ElementsAre;

constexpr std::string_view full = "the disk is full: make room";
constexpr std::string_view room = "the disk has room again";

TEST(DiskFullLog, SaysBothOnceWhereEachHolds) {
  DiskFullLog log;
  const Instant start{5};
  EXPECT_EQ(log.observe(false, start), "");
  EXPECT_EQ(log.observe(true, start), full);
  EXPECT_EQ(log.observe(true, start + seconds(100)), "");
  const Instant freed = start + seconds(200);
  EXPECT_EQ(log.observe(false, freed), "");
  EXPECT_EQ(log.observe(false, freed + DiskFullLog::room_holds_for - nanoseconds(1)), "");
  EXPECT_EQ(log.observe(false, freed + DiskFullLog::room_holds_for), room);
  EXPECT_EQ(log.observe(false, freed + seconds(1'000)), "");
  EXPECT_EQ(log.observe(true, freed + seconds(1'001)), full);
}

TEST(DiskFullLog, SaysOneThingWhileTheyTakeTurns) {
  DiskFullLog log;
  Instant now{0};
  EXPECT_EQ(log.observe(true, now), full);
  for (int turn = 0; turn < 100; ++turn) {
    now = now + DiskFullLog::room_holds_for / 2;
    ASSERT_EQ(log.observe(turn % 2 == 1, now), "") << turn;
  }
}

TEST(DiskFullLog, ANodeOnANearlyFullDiskSaysItOnce) {
  NodeCluster cluster(1);
  ASSERT_TRUE(cluster.becomes_whole());
  for (int turn = 0; turn < 5; ++turn) {
    cluster.fill_disk(1);
    std::string reply = "+OK\r\n";
    while (reply == "+OK\r\n") reply = cluster.ask(1, {"set", "key", std::string(2'000, 'x')});
    ASSERT_THAT(reply, ::testing::StartsWith("-DISKFULL"));
    cluster.disk(1).set_capacity(sim::DiskOptions().capacity_bytes);
    cluster.simulation.run_for(seconds(2));
    ASSERT_TRUE(cluster.set(1, "key", "value")) << turn;
  }
  cluster.simulation.run_for(DiskFullLog::room_holds_for + seconds(2));
  std::vector<std::string> lines;
  for (const sim::LogLine& line : cluster.simulation.log_lines())
    if (line.text.starts_with("the disk")) lines.push_back(line.text);
  EXPECT_THAT(lines, ElementsAre(full, room));
}

}  // namespace
}  // namespace coterie::node::testing
