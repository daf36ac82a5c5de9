// Replicated settings: in the log, in snapshots, and at the start of a node.
#include "coterie/server/state/data/cluster_settings.h"

#include <gmock/gmock.h>

#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

TEST(ClusterSettings, AreSetAllOrNotAtAllAndSurviveASnapshot) {
  SessionDriver log;
  EXPECT_THAT(log.run({"#8", "maxmemory", "1kb", "maxmemory-policy", "x"}),
              testing::StartsWith("-ERR CONFIG SET failed"));
  EXPECT_EQ(log.state.settings().encode(), "");
  log.run({"#8", "MaxMemory", "1kb", "notify-keyspace-events", "nAK"});
  log.run({"#9", "2", "maxmemory-samples", "7"});
  log.apply_as_leader({"#11", "1"});
  const State loaded = log.reloaded();
  EXPECT_EQ(loaded.settings().maxmemory, 1'024);
  EXPECT_TRUE(loaded.settings().out_of_memory);
  EXPECT_TRUE(loaded.settings() == log.state.settings());
}

TEST(ClusterSettings, HoldTheDrainsOfOneClusterUpToALimit) {
  SessionDriver log;
  const std::string cluster(32, 'a');
  EXPECT_EQ(log.run({"#8", "prefer-zone", "east"}), "+OK\r\n");
  for (size_t node = 1; node <= drains_max; ++node)
    ASSERT_EQ(log.run({"#1250", "drain", cluster, std::to_string(node), "5"}), ":0\r\n");
  EXPECT_EQ(log.run({"#1250", "drain", cluster, "1", "7"}), ":1\r\n");
  EXPECT_THAT(log.run({"#1250", "drain", cluster, "west", "5"}),
              ::testing::HasSubstr("64 nodes and zones are drained already"));
  const State loaded = log.reloaded();
  EXPECT_TRUE(loaded.settings() == log.state.settings());
  EXPECT_EQ(log.run({"#1250", "undrain", std::string(32, 'b'), "1"}), ":0\r\n");
  log.run({"#8", "prefer-zone", ""});
  EXPECT_EQ(log.state.settings().encode(), "");
}

TEST(ClusterSettings, HaveTheDocumentedBytes) {
  ClusterSettings settings;
  settings.maxmemory = 100;
  const std::string bytes = documented_example("state-snapshot.md", "## Settings");
  EXPECT_EQ(settings.encode(), bytes);
  EXPECT_FALSE(ClusterSettings::decode(bytes + bytes.substr(1)));
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(ClusterSettings::decode(bytes.substr(0, size))) << size;
}

TEST(ClusterSettings, AStartCountsOnlyWithOtherValuesThanTheOneBefore) {
  SessionDriver log;
  const auto after = [&](const LogDriver::Words& words) {
    EXPECT_EQ(log.run(words), "+OK\r\n");
    return log.state.settings().maxmemory;
  };
  EXPECT_EQ(after({"#9", "1", "maxmemory", "1k"}), 1'000);
  EXPECT_EQ(after({"#8", "maxmemory", "2k"}), 2'000);
  EXPECT_EQ(after({"#9", "1", "maxmemory", "1000"}), 2'000);
  EXPECT_EQ(after({"#9", "1"}), 2'000);
  EXPECT_EQ(after({"#9", "1", "maxmemory", "3k"}), 3'000);
  EXPECT_EQ(after({"#9", "2"}), 3'000);
  EXPECT_EQ(after({"#9", "1"}), 0);
}

}  // namespace
}  // namespace coterie::state
