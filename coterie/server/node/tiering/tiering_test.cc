// Whole nodes that keep their values on simulated disks.
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/tools/sim/run_length_codec.h"

namespace coterie::node {
namespace {

class TieredCluster : public NodeCluster {
 public:
  explicit TieredCluster(uint64_t nodes, uint64_t seed = 1, uint16_t level = feature_level_known)
      : NodeCluster(nodes, seed) {
    options.replica.feature_level = level;
    options.replica.tiering = {
        .on = true,
        .cache_bytes = 0,
        .file_bytes = 32u << 10,
        .first_scrub = seconds(1'000),
        .halt = [this](const state::ValueName& name,
                       const std::string&) { return ++halts, contents_.at(name); },
        .on_write = [this](
                        const state::ValueName& name,
                        std::string_view content) { contents_[name] = Payload::copy_of(content); }};
    restart_all();
    EXPECT_TRUE(run_until([&] { return leader() != 0 && status(leader()).in_force; }));
  }

  static std::string value(int number) {
    return "<" + std::to_string(number) + ">" + std::string(2'000, 'v');
  }
  static std::string reply(int number) {
    return "$" + std::to_string(value(number).size()) + "\r\n" + value(number) + "\r\n";
  }
  TieringStatus status(uint64_t id) {
    return replica(id) != nullptr ? replica(id)->tiering_status() : TieringStatus();
  }

  void fill(int first, int end, int shift = 0) {
    for (int i = first; i < end; ++i)
      ASSERT_TRUE(set(leader(), std::to_string(i), value(i + shift)));
    for (const auto& [id, address] : options.named) {
      if (at(id.value) != nullptr) save(id.value);
    }
  }
  void save(uint64_t id) {
    const Index applied = replica(leader())->state().applied();
    ASSERT_TRUE(run_until([&] { return replica(id)->state().applied() >= applied; }));
    EXPECT_EQ(NodeCluster::save(id), "+OK\r\n");
  }
  std::string get(uint64_t id, int key) { return read(id, {"get", std::to_string(key)}); }
  void damage(uint64_t id, int number) {
    for (const std::string& name : disk(id).names()) {
      const size_t found = name.ends_with(".values") ? disk(id).content(name).find(value(number))
                                                     : std::string::npos;
      if (found != std::string::npos) disk(id).flip_bit(name, found + 100, 0);
    }
  }

  int halts = 0;

 private:
  std::map<state::ValueName, Payload> contents_;
};

TEST(Tiering, AColdReadHoldsUpOnlyItsOwnConnection) {
  TieredCluster cluster(1);
  cluster.fill(0, 3);
  cluster.disk(1).stall(".values");
  const auto get = [&](std::string_view key) {
    return cluster.send(1, [&](Node&) { return cluster.at(1)->read(1, {"get", key}); });
  };
  const auto cold = get("0"), behind = get("absent");
  EXPECT_EQ(cluster.run(1, {"get", "absent"}), "_\r\n");
  EXPECT_TRUE(cluster.set(1, "1", "new"));
  EXPECT_FALSE(cold.has_come());
  EXPECT_FALSE(behind.has_come());
  cluster.simulation.resume_disk(NodeId(1));
  EXPECT_EQ(cluster.await(cold), TieredCluster::reply(0));
  EXPECT_EQ(cluster.await(behind), "_\r\n");
}

TEST(Tiering, ValuesThatAWriteNamesAreFetchedAhead) {
  for (const uint64_t nodes : {1u, 3u}) {
    TieredCluster cluster(nodes);
    cluster.fill(0, 3);
    EXPECT_EQ(cluster.ask(1, {"append", "0", "!"}), ":2004\r\n");
    EXPECT_EQ(cluster.ask(1, {"eval", "return redis.call('get', KEYS[1])", "1", "1"}),
              TieredCluster::reply(1));
    EXPECT_EQ(cluster.status(1).blocking_reads, 0u);
    EXPECT_EQ(cluster.ask(1, {"eval", "return redis.call('get', 2)", "0"}),
              TieredCluster::reply(2));
    // A node without peers tries the script first, and this one has no cache.
    EXPECT_EQ(cluster.status(1).blocking_reads, nodes == 1 ? 2u : 1u);
  }
}

TEST(Tiering, AReturningFollowerFetchesOnlyWhatItLacks) {
  TieredCluster cluster(3);
  cluster.fill(0, 100);
  const uint64_t away = cluster.follower();
  cluster.simulation.crash(NodeId(away));
  for (int round = 1; round <= 12; ++round) cluster.fill(0, 10, 1'000 * round);
  cluster.restart(away);
  EXPECT_EQ(cluster.get(away, 3), TieredCluster::reply(12'003));
  EXPECT_EQ(cluster.get(away, 50), TieredCluster::reply(50));
  EXPECT_EQ(cluster.status(away).fetched_values, 10u);
  EXPECT_EQ(cluster.status(away).repaired_values, 0u);
}

TEST(Tiering, ValuesAreCompressedOnceOlderVersionsCannotReturn) {
  for (const bool is_older : {true, false}) {
    const auto level = static_cast<uint16_t>(first_level_of(Feature::baseline) - is_older);
    TieredCluster cluster(1, 1, level);
    cluster.options.replica.codec = &sim::run_length_codec();
    cluster.restart(1);
    const std::string zeros(2'000, '\0');
    ASSERT_TRUE(cluster.set(1, "0", zeros));
    cluster.save(1);
    EXPECT_EQ(cluster.status(1).stored_bytes > zeros.size(), is_older);
    cluster.restart(1);
    EXPECT_EQ(cluster.get(1, 0), "$2000\r\n" + zeros + "\r\n");
  }
}

TEST(Tiering, ACheckpointWaitsUntilItsValuesAreDurable) {
  TieredCluster cluster(1);
  cluster.fill(0, 3);
  cluster.disk(1).stall(".values");
  const Index before = cluster.replica(1)->raft().snapshot().index;
  for (int i = 3; i < 60; ++i)
    ASSERT_TRUE(cluster.set(1, std::to_string(i), TieredCluster::value(i)));
  cluster.ask(1, {"del", "0"});
  EXPECT_EQ(cluster.replica(1)->raft().snapshot().index, before);
  cluster.restart(1);
  EXPECT_EQ(cluster.get(1, 0), "_\r\n");
  for (int i = 1; i < 60; ++i) EXPECT_EQ(cluster.get(1, i), TieredCluster::reply(i));
}

TEST(Tiering, DeletionsGiveSpaceBackAndPowerCutsLoseNothing) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    TieredCluster cluster(1, seed);
    cluster.fill(0, 100);
    for (int i = 0; i < 100; ++i) {
      if (i % 10 != 0) cluster.ask(1, {"del", std::to_string(i)});
    }
    cluster.save(1);
    const uint64_t before = cluster.status(1).file_bytes;
    ASSERT_TRUE(cluster.run_until([&] { return cluster.status(1).file_bytes < before / 4 * 3; }));
    cluster.restart(1);
    for (int i = 0; i < 100; ++i)
      ASSERT_EQ(cluster.get(1, i), i % 10 == 0 ? TieredCluster::reply(i) : "_\r\n");
    EXPECT_TRUE(cluster.run_until([&] { return cluster.status(1).file_bytes < before / 4; }));
  }
}

// One node with 4 MB of lists, whose disk has room for `room_bytes` of further values.
class NearlyFullDisk : public ::testing::Test {
 protected:
  static constexpr int lists = 200;
  static constexpr uint64_t overflow_bytes = 200'000;

  void fill_up_to(uint64_t room_bytes) {
    cluster.options.replica.tiering.overflow_bytes = overflow_bytes;
    cluster.options.log.reserve_bytes = 256u << 10;
    cluster.restart(1);
    for (int i = 0; i < lists; ++i)
      ASSERT_EQ(cluster.ask(1, {"rpush", std::to_string(i), "old",
                                std::to_string(i) + std::string(20'000, 'v')}),
                ":2\r\n");
    cluster.save(1);
    cluster.simulation.run_for(seconds(3));
    uint64_t used = 0;
    for (const std::string& name : cluster.disk(1).names())
      used += cluster.disk(1).content(name).size();
    cluster.disk(1).set_capacity(used + cluster.options.log.reserve_bytes + room_bytes);
    cluster.simulation.run_for(seconds(1));
  }
  std::string trim(int list) { return cluster.ask(1, {"ltrim", std::to_string(list), "1", "-1"}); }

  TieredCluster cluster{1};
};

TEST_F(NearlyFullDisk, TrimmingWaitsUntilOldCopiesAreFreed) {
  constexpr uint64_t room_bytes = 600'000;
  fill_up_to(room_bytes);
  for (int i = 0; i < lists; ++i) {
    ASSERT_EQ(trim(i), "+OK\r\n") << i;
    ASSERT_LE(cluster.status(1).unstored_bytes, room_bytes + overflow_bytes);
  }
  cluster.restart(1);
  EXPECT_EQ(cluster.ask(1, {"llen", "199"}), ":1\r\n");
}

TEST_F(NearlyFullDisk, WhatCannotFitIsRefusedAndKeysCanStillBeDeleted) {
  fill_up_to(200'000);
  for (int i = 0; i < lists; ++i) cluster.post(1, {"ltrim", std::to_string(i), "1", "-1"});
  ASSERT_EQ(cluster.ask(1, {"del", "100"}), ":1\r\n");
  EXPECT_THAT(cluster.at(1)->replies,
              ::testing::Contains(
                  ::testing::Pair(::testing::_, ::testing::StartsWith("-DISKFULL not executed"))));
  EXPECT_LE(cluster.status(1).unstored_bytes, overflow_bytes);
  cluster.restart(1);
  EXPECT_EQ(cluster.ask(1, {"llen", "0"}), ":1\r\n");
  EXPECT_EQ(cluster.ask(1, {"llen", "199"}), ":2\r\n");
}

TEST(Tiering, AHashIsFetchedBeforeItsFieldExpires) {
  TieredCluster cluster(1);
  cluster.ask(1, {"hset", "h", "token", "1", "body", TieredCluster::value(0)});
  cluster.ask(1, {"hexpire", "h", "5", "FIELDS", "1", "token"});
  cluster.save(1);
  cluster.restart(1);
  EXPECT_EQ(cluster.status(1).stored_values, 1u);
  cluster.simulation.run_for(seconds(6));
  EXPECT_EQ(cluster.ask(1, {"hlen", "h"}), ":1\r\n");
  EXPECT_EQ(cluster.status(1).blocking_reads, 0u);
}

TEST(Tiering, AReadWaitsForTheRepairOfItsValue) {
  TieredCluster cluster(3);
  cluster.fill(0, 20);
  for (const uint64_t id : {1u, 2u}) cluster.damage(id, 7);
  EXPECT_EQ(cluster.get(1, 7), TieredCluster::reply(7));
  EXPECT_EQ(cluster.status(1).repaired_values, 1u);
}

TEST(Tiering, ScrubbingFindsDamageThatNobodyReads) {
  TieredCluster cluster(3);
  cluster.fill(0, 40);
  cluster.damage(2, 7);
  cluster.options.replica.tiering.first_scrub = seconds(1);
  cluster.restart(2);
  EXPECT_TRUE(cluster.run_until([&] { return cluster.status(2).repaired_values == 1; }));
}

TEST(Tiering, AValueThatHasStoppedTheNodeIsRepairedBeforeItIsUsedAgain) {
  TieredCluster cluster(3);
  cluster.fill(0, 40);
  const uint64_t victim = cluster.follower();
  cluster.damage(victim, 7);
  cluster.post(cluster.leader(), {"eval", "redis.call('set', 99, redis.call('get', 7))", "0"});
  ASSERT_TRUE(cluster.run_until([&] { return cluster.halts == 1; }));
  cluster.restart(victim);
  EXPECT_EQ(cluster.get(victim, 99), TieredCluster::reply(7));
  EXPECT_EQ(cluster.halts, 1);
}

TEST(Tiering, AReplicaJoinsAnewIfNoPeerHasItsValue) {
  TieredCluster cluster(3);
  cluster.fill(0, 40);
  const uint64_t victim = cluster.follower();
  cluster.simulation.crash(NodeId(victim));
  cluster.damage(victim, 7);
  cluster.ask(cluster.leader(), {"append", "7", "!"});
  cluster.fill(0, 0);
  cluster.restart(victim);
  ASSERT_TRUE(cluster.run_until([&] { return !cluster.simulation.running(NodeId(victim)); }));
  cluster.restart(victim);
  ASSERT_TRUE(cluster.comes_to_vote(victim));
  EXPECT_THAT(cluster.get(victim, 7), ::testing::EndsWith("v!\r\n"));
  EXPECT_EQ(cluster.status(victim).fetched_values, 1u);
}

TEST(Tiering, ASingleNodeRefusesOnlyWhatNeedsALostValue) {
  TieredCluster cluster(1);
  cluster.fill(0, 20);
  cluster.damage(1, 7);
  EXPECT_THAT(cluster.get(1, 7), ::testing::HasSubstr("damaged"));
  EXPECT_THAT(cluster.ask(1, {"append", "7", "!"}), ::testing::HasSubstr("damaged"));
  EXPECT_EQ(cluster.get(1, 8), TieredCluster::reply(8));
  EXPECT_TRUE(cluster.set(1, "7", "new"));
  EXPECT_TRUE(cluster.run_until([&] { return cluster.status(1).damaged_values == 0; }));
}

TEST(Tiering, WritingTheSameContentAgainReplacesADamagedRecord) {
  TieredCluster cluster(1);
  cluster.fill(0, 40);
  cluster.damage(1, 7);
  cluster.restart(1);
  ASSERT_TRUE(cluster.elects());
  cluster.fill(7, 8);
  EXPECT_EQ(cluster.status(1).blocking_reads, 0u);
  cluster.restart(1);
  EXPECT_EQ(cluster.get(1, 7), TieredCluster::reply(7));
}

TEST(Tiering, ItIsSwitchedOffAndOnNodeByNode) {
  TieredCluster cluster(3);
  cluster.fill(0, 40);
  cluster.options.replica.tiering.on = false;
  for (const uint64_t id : {1, 2, 3}) {
    cluster.restart(id);
    EXPECT_EQ(cluster.get(id, 5), TieredCluster::reply(5));
  }
  EXPECT_TRUE(cluster.run_until(
      [&] { return cluster.status(2).file_bytes == 0 && !cluster.status(1).in_force; }));
  cluster.options.replica.tiering.on = true;
  cluster.restart_all();
  EXPECT_TRUE(cluster.run_until(
      [&] { return cluster.status(2).stored_values == 40 && cluster.status(1).in_force; }));
}

}  // namespace
}  // namespace coterie::node
