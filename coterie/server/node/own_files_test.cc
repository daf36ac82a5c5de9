// Whole nodes keep their files fit for the next start: they replace damaged ones, and write into no
// physical sector that holds durable data.
#include <map>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::node {
namespace {

using ::testing::HasSubstr;

// The helpers concern node 1.
class CheckedCluster : public NodeCluster {
 public:
  explicit CheckedCluster(uint64_t nodes = 1, const std::function<void(NodeOptions&)>& change = {},
                          uint64_t seed = 1)
      : NodeCluster(nodes, seed) {
    options.log.wide_sectors = true;
    options.replica.scrub_pause = seconds(1'000);
    options.replica.increments.data_bytes_least = 0;
    options.replica.snapshot_log_bytes = 1u << 30;
    if (change) change(options);
    restart_all();
    EXPECT_TRUE(becomes_whole());
  }

  static std::string value(int key) {
    return "<" + std::to_string(key) + ">" + std::string(500, 'v');
  }
  void write(int count) {
    for (; count > 0; --count, ++keys_) ASSERT_TRUE(set(1, std::to_string(keys_), value(keys_)));
  }
  // A snapshot, an increment, and two segments of log behind them.
  void make_files() {
    for (const int count : {20, 1}) {
      write(count);
      ASSERT_EQ(save(1), "+OK\r\n");
    }
    write(16);
    simulation.run_for(milliseconds(50));
  }
  void write_eventually() {
    const std::string key = std::to_string(keys_), text = value(keys_++);
    const std::string_view args[] = {key, text};
    ASSERT_THAT(ask(1,
                    [&](Node& node) {
                      return node.control().write_eventually(*state::find_command("set"), 0, args,
                                                             {}, "default");
                    }),
                ::testing::StartsWith("$"));
  }
  uint64_t bytes_of(std::string_view suffix) {
    uint64_t bytes = 0;
    for (const std::string& name : files(1, suffix)) bytes += disk(1).content(name).size();
    return bytes;
  }
  void damage(std::string_view suffix, const std::string& text) {
    int hits = 0;
    for (const std::string& name : files(1, suffix)) {
      const std::string content = disk(1).content(name);
      for (size_t at = content.find(text); at != std::string::npos;
           at = content.find(text, at + 1), ++hits)
        disk(1).flip_bit(name, at, 0);
    }
    ASSERT_GT(hits, 0);
  }
  SaveStatus status() { return replica(1)->save_status(); }
  bool restarts() {
    restart(1);
    return becomes_whole();
  }

  void expect_start_with_all_keys() {
    restart(1);
    ASSERT_NE(replica(1), nullptr);
    ASSERT_FALSE(replica(1)->raft().hard_state().damaged);
    simulation.heal();
    ASSERT_TRUE(
        run_until([&] { return replica(1)->state().keys() == static_cast<uint64_t>(keys_); }));
    EXPECT_THAT(ask(1, {"get", "0"}), HasSubstr(value(0)));
  }
  // The sectors of such files that `act` writes into, although they held something.
  int sectors_shared(std::string_view suffix, const std::function<void()>& act) {
    constexpr size_t sector = world::physical_sector_bytes;
    std::map<std::string, std::string> before;
    for (const std::string& name : files(1, suffix)) before[name] = disk(1).content(name);
    EXPECT_FALSE(before.empty());
    act();
    int shared = 0;
    for (const auto& [name, old] : before) {
      const std::string now = disk(1).exists(name) ? disk(1).content(name) : old;
      for (size_t at = 0; at < old.size(); at += sector) {
        const std::string held = old.substr(at, sector);
        shared += held != now.substr(at, sector) && held != std::string(held.size(), '\0') ? 1 : 0;
      }
    }
    return shared;
  }

 private:
  int keys_ = 0;
};

void with_cold_values(NodeOptions& options) {
  options.replica.tiering = {
      .on = true, .cache_bytes = 0, .file_bytes = 32u << 10, .first_scrub = seconds(1'000)};
}

// The only copy of the value of the key "7" is damaged.
struct LosingCluster : CheckedCluster {
  LosingCluster() : CheckedCluster(1, with_cold_values) {
    make_files();
    damage(".values", "<7>");
  }
};

// Each of these would cost a start its data.
void for_each_damage(Duration scrub_pause, const std::function<void(CheckedCluster&)>& then) {
  const std::pair<std::string, std::string> places[] = {
      {".snap", "<3>"},         {".snap", "<20>"},     {".snap", "COTERSNP"},
      {".snap", "COTSNEND"},    {".log", "<22>"},      {".log", "<36>"},
      {"identity", "COTPAPER"}, {"state", "COTSTATE"}, {".values", "COTVALUE"}};
  for (const auto& place : places) {
    SCOPED_TRACE(place.first + " " + place.second);
    CheckedCluster cluster(1, [&](NodeOptions& options) {
      options.replica.scrub_pause = scrub_pause;
      if (place.first == ".values") with_cold_values(options);
    });
    cluster.make_files();
    cluster.damage(place.first, place.second);
    then(cluster);
    cluster.expect_start_with_all_keys();
  }
}

TEST(Scrubbing, AfterSaveTheNodeCanStart) {
  for_each_damage(seconds(1'000),
                  [](CheckedCluster& cluster) { EXPECT_EQ(cluster.save(1), "+OK\r\n"); });
}

TEST(Scrubbing, AfterACleanStopTheNodeCanStart) {
  for_each_damage(seconds(1'000), [](CheckedCluster& cluster) { EXPECT_TRUE(cluster.stop(1)); });
}

TEST(Scrubbing, DamageThatNobodyReadsIsRepaired) {
  for_each_damage(seconds(3), [](CheckedCluster& cluster) {
    EXPECT_TRUE(cluster.run_until([&] {
      return cluster.status().replaced_files > 0 && cluster.status().damaged_files == 0;
    }));
  });
}

TEST(Scrubbing, AnUnreadableSectorCountsEvenIfItIsUnused) {
  CheckedCluster cluster(1, [](NodeOptions& options) { options.replica.scrub_pause = seconds(3); });
  cluster.write(2);
  for (const std::string& name : cluster.files(1, ".log"))
    cluster.disk(1).mark_unreadable(name, 60'000, 1);
  EXPECT_TRUE(cluster.run_until(
      [&] { return cluster.status().replaced_files >= 2 && cluster.status().damaged_files == 0; }));
  cluster.expect_start_with_all_keys();
}

TEST(Scrubbing, ARepairNeedsNoMajority) {
  CheckedCluster cluster(3);
  // A leader that is cut off would append entries that no snapshot can cover.
  cluster.hand_over(1, 2);
  cluster.make_files();
  cluster.simulation.partition({NodeId(1)});
  for (int i = 0; i < 3; ++i) cluster.write_eventually();
  ASSERT_EQ(cluster.save(1), "+OK\r\n");
  cluster.damage(".snap", "<3>");
  cluster.damage(".log", "<36>");
  cluster.damage(".eventual", "<38>");
  ASSERT_EQ(cluster.save(1), "+OK\r\n");
  EXPECT_EQ(cluster.status().replaced_files, 3u);
  cluster.expect_start_with_all_keys();
}

TEST(Scrubbing, SaveFailsWhileThereIsNoRoomForTheRepair) {
  CheckedCluster cluster;
  cluster.make_files();
  cluster.damage(".snap", "<3>");
  cluster.disk(1).set_capacity(cluster.disk(1).used_bytes() + 12'000);
  cluster.disk(1).on_effect([&](const sim::DiskEffect& effect) {
    if (effect.to.ends_with(".snap")) cluster.disk(1).set_capacity(0);
  });
  EXPECT_THAT(cluster.save(1), HasSubstr(".snap is damaged"));
  EXPECT_TRUE(cluster.status().failed);
  cluster.disk(1).on_effect({});
  cluster.disk(1).set_capacity(1u << 30);
  EXPECT_TRUE(cluster.run_until([&] { return cluster.status().damaged_files == 0; }));
  cluster.expect_start_with_all_keys();
}

TEST(Scrubbing, ALackOfDescriptorsIsNoDamage) {
  CheckedCluster cluster;
  cluster.make_files();
  cluster.disk(1).fail_next(sim::DiskOperation::read, Fault::timed_out);
  EXPECT_THAT(cluster.save(1), HasSubstr("cannot be checked now"));
  EXPECT_EQ(cluster.save(1), "+OK\r\n");
  EXPECT_EQ(cluster.status().replaced_files, 0u);
}

TEST(Scrubbing, FilesThatComeAndGoAreNotTakenForDamaged) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    CheckedCluster cluster(
        3,
        [](NodeOptions& options) {
          with_cold_values(options);
          options.log.reuse_secret = 77;
          options.replica.snapshot_log_bytes = 8u << 10;
        },
        seed);
    for (int i = 1; i <= 60; ++i) {
      cluster.simulation.poke(NodeId(1), [&] { (void)cluster.control(1).save(); });
      cluster.write(1);
      ASSERT_TRUE(cluster.set(1, "large", std::string(i % 25 == 0 ? 600'000 : 3'000, 'l')));
      ASSERT_EQ(cluster.status().damaged_files + cluster.status().replaced_files, 0u);
      if (i == 20) cluster.restart(1);
    }
    EXPECT_GT(cluster.status().scrub_passes, 3u);
  }
}

TEST(Scrubbing, PowerCutsDuringChecksAndRepairsLoseNothing) {
  for (uint64_t seed = 1; seed <= 12 && !HasFatalFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    CheckedCluster cluster(
        seed % 3 == 0 ? 3 : 1,
        [&](NodeOptions& options) {
          if (seed % 2 == 0) with_cold_values(options);
          options.log.reuse_secret = 77;
        },
        seed);
    for (int cut = 0; cut < 12 && !HasFatalFailure(); ++cut) {
      cluster.write(1 + static_cast<int>(random.below(5)));
      cluster.write_eventually();
      cluster.simulation.poke(NodeId(1), [&] { (void)cluster.control(1).save(); });
      // A read that fails only once starts a repair, and leaves the old file good for a start.
      const uint64_t failing = cluster.disk(1).counters().completed + random.below(40);
      cluster.run_until([&] { return cluster.disk(1).counters().completed >= failing; },
                        milliseconds(20));
      if (cut % 2 == 0) cluster.disk(1).fail_next(sim::DiskOperation::read);
      cluster.simulation.run_for(microseconds(random.between(0, 3'000)));
      cluster.expect_start_with_all_keys();
    }
  }
}

TEST(LostValues, TheirKeysAreNamedAndNoScriptMeetsThem) {
  LosingCluster cluster;
  EXPECT_THAT(
      cluster.ask(1,
                  [](Node& node) { return node.read_backup(1, {BackupRequest::Kind::snapshot}); }),
      HasSubstr("delete the key \"7\" in database 0\r\n"));
  EXPECT_GT(cluster.lines_with("keys: \"7\" in database 0"), 0);
  const CommandWords script{"eval", "return redis.call('append', 7, 'x')", "0"};
  EXPECT_THAT(cluster.ask(script), HasSubstr("damaged"));
  EXPECT_EQ(cluster.ask(1, {"del", "7"}), ":1\r\n");
  cluster.simulation.run_for(milliseconds(100));
  EXPECT_EQ(cluster.ask(script), ":1\r\n");
}

TEST(LostValues, OnlyTheScriptsThatMeetThemAreStoppedAlsoAtReplay) {
  for (const bool is_whole_again : {false, true}) {
    LosingCluster cluster;
    const auto append = [&](std::string_view key) {
      const char* script = "redis.call('incr', 'runs') return redis.pcall('append', ARGV[1], 'x')";
      return cluster.ask(1, {"eval", script, "0", key});
    };
    ASSERT_THAT(cluster.read(1, {"get", "7"}), HasSubstr("damaged"));
    EXPECT_EQ(append("8"), ":504\r\n");
    EXPECT_THAT(append("7"), HasSubstr("damaged"));
    EXPECT_EQ(cluster.ask(1, {"eval", "redis.call('rename', 7, 'moved') return 1", "0"}), ":1\r\n");
    EXPECT_THAT(append("moved"), HasSubstr("damaged"));
    if (is_whole_again) cluster.damage(".values", "=7>");  // the same bit
    ASSERT_TRUE(cluster.restarts());
    EXPECT_EQ(cluster.ask(1, {"get", "runs"}), "$1\r\n1\r\n");
    EXPECT_THAT(cluster.read(1, {"get", "moved"}), HasSubstr(is_whole_again ? "<7>" : "damaged"));
    EXPECT_THAT(append("moved"), HasSubstr(is_whole_again ? ":504" : "damaged"));
  }
}

TEST(LostValues, AScriptMayBeTheFirstToMeetOne) {
  for (const bool writes : {true, false}) {
    LosingCluster cluster;
    const std::string loaded =
        cluster.ask({"script", "load", "return #redis.call('get', ARGV[1])"});
    ASSERT_THAT(loaded, ::testing::StartsWith("$40"));
    const std::string sha = loaded.substr(5, 40);
    const auto reply = writes
                           ? cluster.ask(1, {"eval", "redis.call('append', KEYS[1], 1)", "1", "7"})
                           : cluster.read(1, {"evalsha_ro", sha, "0", "7"});
    EXPECT_THAT(reply, HasSubstr("damaged"));
    EXPECT_EQ(cluster.read(1, {"evalsha_ro", sha, "0", "8"}), ":503\r\n");
    EXPECT_EQ(cluster.ask(1, {"del", "7"}), ":1\r\n");
  }
}

TEST(LostValues, AnyWriteMayBeTheFirstToMeetOne) {
  const std::vector<std::string_view> writes[] = {
      {"append", "7", "x"},
      {"sort", "numbers", "GET", "*", "STORE", "sorted"},
      {"eval", "redis.call('del', 8) return redis.call('append', 7, 'x')", "0"}};
  for (const auto& words : writes) {
    SCOPED_TRACE(words[0]);
    CheckedCluster cluster(1, with_cold_values);
    cluster.ask(1, {"rpush", "numbers", "6", "7"});
    cluster.make_files();
    cluster.damage(".values", "<7>");
    ASSERT_THAT(cluster.ask(words), HasSubstr("damaged"));
    ASSERT_TRUE(cluster.restarts());
    EXPECT_EQ(cluster.ask(1, {"append", "8", "x"}), ":504\r\n");
    EXPECT_EQ(cluster.ask(1, {"del", "7", "sorted"}), ":1\r\n");
  }
}

TEST(LostValues, AReadThatCannotForeseeOneGetsAnError) {
  CheckedCluster cluster(1, with_cold_values);
  for (int id = 1; id <= 30; ++id)
    cluster.ask(1, {"xadd", "events", std::to_string(id), "body", CheckedCluster::value(id)});
  ASSERT_EQ(cluster.save(1), "+OK\r\n");
  cluster.damage(".values", "<10>");
  EXPECT_THAT(cluster.read(1, {"xinfo", "stream", "events", "full"}), HasSubstr("damaged"));
  EXPECT_THAT(cluster.read(1, {"xrange", "events", "1", "1"}), HasSubstr("<1>"));
  EXPECT_EQ(cluster.ask(1, {"del", "events"}), ":1\r\n");
}

TEST(LostValues, AnIndexWaitsForTheirDeletionAndHoldsNothingUp) {
  CheckedCluster cluster(1, with_cold_values);
  // More than FT.CREATE indexes by itself.
  const char* fill =
      "for i = 1, 600 do redis.call('hset', i, 'body', '<' .. i .. '>' .. ('v '):rep(800)) end";
  cluster.ask(1, {"eval", fill, "0"});
  ASSERT_EQ(cluster.save(1), "+OK\r\n");
  cluster.damage(".values", "<1>");
  ASSERT_EQ(cluster.ask(1, {"ft.create", "all", "SCHEMA", "body", "TEXT"}), "+OK\r\n");
  const auto is_built = [&] { return !state::is_indexing(cluster.replica(1)->state().data()); };
  for (int run = 0; run < 2; ++run) {
    cluster.simulation.run_for(seconds(1));
    ASSERT_TRUE(cluster.set(1, "other", "1"));
    EXPECT_FALSE(is_built());
    ASSERT_TRUE(cluster.restarts());
  }
  EXPECT_EQ(cluster.ask(1, {"del", "1"}), ":1\r\n");
  ASSERT_TRUE(cluster.run_until(is_built));
  EXPECT_THAT(cluster.read(1, {"ft.search", "all", "*", "NOCONTENT"}), HasSubstr(":599\r\n"));
}

TEST(LostValues, AHashWhoseFieldExpiresHoldsNothingUp) {
  CheckedCluster cluster(1, with_cold_values);
  for (const int key : {1, 2}) {
    const std::string name = std::to_string(key);
    cluster.ask(1, {"hset", name, "brief", "1", "body", CheckedCluster::value(key)});
    ASSERT_EQ(cluster.ask(1, {"hexpire", name, "5", "FIELDS", "1", "brief"}), "*1\r\n:1\r\n");
  }
  ASSERT_EQ(cluster.save(1), "+OK\r\n");
  cluster.damage(".values", "<1>");
  const Index before = cluster.replica(1)->state().applied();
  cluster.simulation.run_for(seconds(7));
  EXPECT_LT(cluster.replica(1)->state().applied().value - before.value, 60u);
  for (int run = 0; run < 2; ++run) {
    ASSERT_TRUE(cluster.set(1, "other", "1"));
    const state::Keyspace& keys = cluster.replica(1)->state().data().keyspace;
    EXPECT_FALSE(keys.find(0, state::KeyPlace("2"), 0)->has_field_deadlines());
    EXPECT_THAT(cluster.read(1, {"hget", "1", "body"}), HasSubstr("damaged"));
    ASSERT_TRUE(cluster.restarts());
  }
  EXPECT_EQ(cluster.ask(1, {"expire", "1", "1000"}), ":1\r\n");
  EXPECT_EQ(cluster.ask(1, {"del", "1"}), ":1\r\n");
}

// The value of the key "7" is damaged after these writes have been acknowledged.
void lose_value_behind(CheckedCluster& cluster, const std::vector<CommandWords>& writes) {
  cluster.make_files();
  for (const CommandWords& write : writes)
    ASSERT_THAT(cluster.ask(write), ::testing::ContainsRegex("^[+:$]"));
  cluster.simulation.crash(NodeId(1));
  cluster.damage(".values", "<7>");
  cluster.simulation.start(NodeId(1));
}

TEST(LostValues, AReplayLosesOnlyWhatWasComputedFromThem) {
  CheckedCluster cluster(1, with_cold_values);
  lose_value_behind(cluster, {{"copy", "7", "whole"},
                              {"append", "7", "x"},
                              {"append", "8", "x"},
                              {"bitop", "or", "mixed", "8", "7"},
                              {"bitop", "not", "later", "mixed"},
                              {"msetnx", "mixed", "1", "maybe", "1"},
                              {"bitop", "not", "new", "7"},
                              {"set", "new", "1"},
                              {"eval", "return redis.call('incr', 'new')", "0"}});
  for (int run = 0; run < 2; ++run) {
    ASSERT_TRUE(cluster.becomes_whole());
    for (const std::string_view key : {"7", "mixed", "later", "maybe"}) {
      for (const char* command : {"get", "strlen", "type", "exists"})
        EXPECT_THAT(cluster.read(1, {command, key}), HasSubstr("damaged")) << command << " " << key;
    }
    EXPECT_EQ(cluster.read(1, {"strlen", "8"}), ":504\r\n");
    EXPECT_EQ(cluster.read(1, {"get", "new"}), "$1\r\n2\r\n");
    EXPECT_THAT(cluster.ask(1, {"setnx", "maybe", "1"}), HasSubstr("damaged"));
    ASSERT_TRUE(cluster.run_until([&] { return cluster.status().made > 0 || run > 0; }));
    if (run == 0)
      cluster.damage(".values", "=7>"), cluster.restart(1);  // the old value must not return
  }
  EXPECT_GT(cluster.lines_with("\"later\""), 0);
  EXPECT_EQ(cluster.ask(1, {"del", "7", "mixed", "later"}), ":3\r\n");
  ASSERT_TRUE(cluster.set(1, "maybe", "1"));
  EXPECT_EQ(cluster.ask(1, {"incr", "maybe"}), ":2\r\n");
}

TEST(LostValues, AReplayInDoubtNeedsAFlag) {
  CheckedCluster cluster(1, with_cold_values);
  const char* script = "return redis.call('set', KEYS[1], redis.call('get', ARGV[1]))";
  lose_value_behind(cluster,
                    {{"eval", script, "1", "first", "7"}, {"eval", script, "1", "second", "8"}});
  ASSERT_THAT(cluster.await_stop(1), HasSubstr("--tiering-accept-loss"));
  cluster.options.replica.tiering.accepts_loss = true;
  cluster.restart(1);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.whole() && cluster.status().made > 0; }));
  cluster.options.replica.tiering.accepts_loss = false;
  ASSERT_TRUE(cluster.restarts());
  EXPECT_THAT(cluster.read(1, {"get", "first"}), HasSubstr("damaged"));
  EXPECT_THAT(cluster.read(1, {"get", "second"}), HasSubstr("<8>"));
}

TEST(LostValues, ABlockThatOnlyExpiryOrAnIndexReadsHoldsNothingUp) {
  CheckedCluster cluster(1, with_cold_values);
  cluster.ask(1, {"ft.create", "all", "SCHEMA", "1", "TEXT", "600", "TEXT"});
  const char* fill =
      "for i = 1, 600 do redis.call('hset', 'h', i, '<' .. i .. '>' .. ('v'):rep(2000)) end";
  cluster.ask(1, {"eval", fill, "0"});
  ASSERT_EQ(cluster.ask(1, {"hexpire", "h", "5", "FIELDS", "1", "600"}), "*1\r\n:1\r\n");
  ASSERT_EQ(cluster.save(1), "+OK\r\n");
  cluster.damage(".values", "<1>");
  cluster.simulation.run_for(seconds(7));
  EXPECT_THAT(cluster.ask(1, {"hset", "h", "600", "new"}), HasSubstr("damaged"));
  EXPECT_EQ(cluster.ask(1, {"del", "h"}), ":1\r\n");
}

TEST(LostValues, AReadThatIsBrokenOffLetsGoOfWhatItHeld) {
  LosingCluster cluster;
  const state::State& state = cluster.replica(1)->state();
  const auto& whole = state.data().keyspace.find(0, state::KeyPlace("8"), 0)->value.stored();
  const uint32_t before = whole.references;
  const std::string_view keys[] = {"8", "7"};
  cluster.simulation.poke(NodeId(1), [&] {
    EXPECT_THAT(state.read(*state::find_command("mget"), 0, keys).text(), HasSubstr("damaged"));
  });
  EXPECT_EQ(whole.references, before);
}

TEST(WideSectors, TheLogSharesNoneFromTheUpgradeOn) {
  CheckedCluster cluster(1, [](NodeOptions& options) {
    options.replica.feature_level = first_level_of(Feature::baseline) - 1;
  });
  const auto shared_by_writes = [&] {
    int shared = 0;
    for (int i = 0; i < 20; ++i)
      shared += cluster.sectors_shared(".log", [&] { cluster.write(1); });
    return shared;
  };
  EXPECT_GT(shared_by_writes(), 10) << "the older version must be able to read it";
  cluster.options.replica.feature_level = feature_level_known;
  cluster.restart(1);
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.replica(1)->state().has(Feature::baseline); }));
  EXPECT_EQ(shared_by_writes(), 0);
  // As if it had crashed before the snapshot that tells the level.
  cluster.simulation.crash(NodeId(1));
  cluster.disk(1).copy_files(sim::SimDisk(1),
                             [](const std::string& name) { return name.ends_with(".snap"); });
  cluster.simulation.start(NodeId(1));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.replica(1)->state().applied() > Index(); }));
  const std::string segment = std::ranges::max(cluster.files(1, ".log"));
  cluster.write(1);
  cluster.simulation.run_for(milliseconds(50));
  EXPECT_EQ(std::ranges::max(cluster.files(1, ".log")), segment)
      << "a narrow batch would have ended the segment";
  cluster.expect_start_with_all_keys();
}

TEST(WideSectors, ValueFilesShareNone) {
  CheckedCluster cluster(1, with_cold_values);
  cluster.make_files();
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(cluster.sectors_shared(".values",
                                     [&] {
                                       if (i == 10) cluster.restart(1);
                                       cluster.write(1);
                                       cluster.save(1);
                                     }),
              0);
  }
  cluster.expect_start_with_all_keys();
}

TEST(WideSectors, TheBacklogSharesNoneAndDropsItsPadding) {
  CheckedCluster cluster(3);
  cluster.write(1);
  cluster.simulation.partition({NodeId(1)});
  cluster.write_eventually();
  for (int run = 0; run < 2; ++run) {
    for (int i = 0; i < 10; ++i)
      EXPECT_EQ(cluster.sectors_shared(".eventual", [&] { cluster.write_eventually(); }), 0);
    cluster.restart(1);
    cluster.simulation.run_for(seconds(3));
  }
  EXPECT_LT(cluster.bytes_of(cluster.files(1, ".eventual").back()), 8'000u);
  cluster.expect_start_with_all_keys();
}

TEST(WideSectors, PaddingDoesNotLetTheLogGrow) {
  CheckedCluster cluster(
      1, [](NodeOptions& options) { options.replica.snapshot_log_bytes = 64u << 10; });
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(cluster.set(1, "k", "v"));
  EXPECT_LT(cluster.bytes_of(".log"), 500'000u);
  EXPECT_LT(cluster.status().made, 10u);
}

}  // namespace
}  // namespace coterie::node
