// The formula against Erlang's table, designs that only a mistake builds, and real crashes.
#include <csignal>
#include <filesystem>

#include <gmock/gmock.h>

#include "coterie/course/lab_runner/real/cluster.h"
#include "coterie/course/lab_runner/real/socket.h"
#include "coterie/course/labs/26-coupling/real.h"
#include "coterie/course/labs/26-coupling/theory.h"

namespace coterie::labs::coupled {

using testing::ElementsAre;
using testing::StartsWith;

TEST(Coupling, TheCounterIsIdleAsErlangsTableSays) {
  EXPECT_NEAR(1 - utilization({10, 4.46, 1}), 0.01, 1e-4);  // 10 lines carry 4.46 erlangs at 1 %
  EXPECT_DOUBLE_EQ(utilization({1, 4, 1}), 0.2);
}

TEST(Coupling, ALockAtAServerHasBothWaysToStop) {
  const Design design{.workers = 4, .away_s = 1, .turn_s = 1, .server = true, .lock = true};
  Random random(1);
  lab::Share stopped;
  for (int i = 0; i < 4000; ++i) stopped.add(crash_one(design, random).stopped);
  EXPECT_DOUBLE_EQ(chance_of_stop(design), (1 + 64.0 / 65) / 5);
  EXPECT_NEAR(stopped.share(), chance_of_stop(design), 0.03);
}

TEST(Coupling, RealCrashesStopWhomTheyShould) {
  lab::Outcome outcome;
  measure({}, outcome);
  ASSERT_TRUE(outcome.ok()) << outcome.rows.back().reference;
  const std::string go_on = "the others go on", lost = "all fail, the count is lost";
  const auto& lines = outcome.tables.back().lines;
  const std::vector<std::vector<std::string>> unreplicated = {
      {"atomic", go_on, "-"},       {"mutex", "all hang", "-"},
      {"robust mutex", go_on, "-"}, {"threads, queues", "all die", "-"},
      {"Unix socket", go_on, lost}, {"loopback TCP", go_on, lost}};
  EXPECT_EQ(std::vector(lines.begin(), lines.end() - 1), unreplicated);
  EXPECT_THAT(lines.back(), ElementsAre("Raft, 3 nodes", go_on, StartsWith("all go on after")));
}

TEST(Coupling, AKilledLabLeavesNoLogsBehind) {
  real::SocketPair pair = real::unix_pair().value();
  const auto owner = real::Worker::start([&]() -> Result<void> {
    COTERIE_TRY(cluster, real::Cluster::start());
    COTERIE_CHECK(pair.server.send(cluster->folder()));
    raise(SIGKILL);
    return {};
  });
  pair.server.close();
  std::string folder(4096, 0);
  folder.resize(pair.client.receive_some(folder).value());
  ASSERT_FALSE(folder.empty());
  EXPECT_FALSE(pair.client.receive_value<char>());  // until the last of its workers has ended
  EXPECT_FALSE(std::filesystem::exists(folder));
}

}  // namespace coterie::labs::coupled
