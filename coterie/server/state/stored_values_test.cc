// A state whose values are stored behaves like one that has them in memory.
#include "coterie/server/state/values/stored_values.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/edits/slot_receiver.h"
#include "coterie/server/state/edits/slot_sender.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/random_log.h"

namespace coterie::state {
namespace {

struct StorageInMap : ValueStorage {
  bool write(StoredValue& value, std::string_view content) override {
    contents[value.name] = content;
    value.is_missing = false;
    return true;
  }
  bool try_load(StoredValue& value) override {
    ++reads;
    cache_bytes_peak = std::max(cache_bytes_peak, value.table->cache.bytes());
    return value.table->fill(value, contents.at(value.name));
  }
  void load(StoredValue& value) override { ASSERT_TRUE(try_load(value)); }
  void forget(const StoredValue& value) override { contents.erase(value.name); }

  std::map<ValueName, std::string> contents;
  uint64_t reads = 0, cache_bytes_peak = 0;
};

class StoredState : public ::testing::Test {
 protected:
  ~StoredState() override { values_->close(); }

  void sweep(State& state, ValueSweep::Goal goal = ValueSweep::Goal::store_all) {
    ValueSweep pass(*values_, goal);
    while (pass.step(state.store_values_in(values_), 2'000) == ValueSweep::Outcome::goes_on)
      continue;
  }
  std::string run(const LogDriver::Words& words) { return log_.run(words); }
  void limit_memory(uint64_t ceiling) {
    log_.acknowledge_all = true;
    log_.apply(block_of({}, {encoded({"#12", std::to_string(ceiling)}), encoded({"#1900", "1"})}));
  }
  State through_snapshot(const State& state, uint32_t checkpoint) {
    SnapshotSource source(state, checkpoint);
    SnapshotLoader loader(SnapshotLoader::Keep::all, values_, checkpoint);
    while (const auto piece = source.next(700)) EXPECT_TRUE(loader.feed(piece->view()));
    return loader.finish().value_or(State());
  }
  uint64_t unstored_bytes() const { return log_.state.data().keyspace.footprint().unstored; }
  void store_with_small_limits() {
    sweep(log_.state);
    values_->limits = {
        .cache_bytes_max = 50'000, .unstored_bytes_max = 50'000, .changing_bytes_max = 20'000};
  }
  void fill_hashes() {
    for (int i = 0; i < 200; ++i)
      run({"hset", "h" + std::to_string(i), "n", std::to_string(-i), "body", large(i)});
  }
  // Two entries to a block, all of them pending.
  void fill_stream() {
    for (int i = 1; i <= 400; ++i)
      run({"xadd", "s", std::to_string(i), "f", large(i).substr(0, 1'900)});
    run({"xgroup", "create", "s", "g", "0"});
    run({"xreadgroup", "GROUP", "g", "c", "STREAMS", "s", ">"});
  }
  static std::string large(int number) { return std::to_string(number) + std::string(4'000, 'v'); }

  StorageInMap storage_;
  std::shared_ptr<StoredValues> values_ = std::make_shared<StoredValues>(&storage_);
  SessionDriver log_;
};

TEST_F(StoredState, RandomLogsGiveTheSameRepliesAndDigests) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    RandomLog entries(seed);
    State plain, stored;
    for (uint32_t i = 1; i <= 1'500; ++i) {
      const Entry entry = entries.next(plain);
      ApplyEffects expected, got;
      plain.apply(entry, expected);
      stored.apply(entry, got);
      ASSERT_TRUE(std::ranges::equal(got.replies, expected.replies, {}, &SessionReply::reply,
                                     &SessionReply::reply))
          << seed << " " << i;
      sweep(stored, i % 97 == 0 ? ValueSweep::Goal::load : ValueSweep::Goal::store_all);
      if (i % 50 == 0)
        stored = through_snapshot(stored, stored.predates(Old::tiering) ? 0 : i / 50 % 2);
      ASSERT_EQ(stored.digest(), plain.digest()) << seed << " " << i;
      ASSERT_EQ(stored.memory_bytes(), plain.memory_bytes()) << seed << " " << i;
    }
  }
  EXPECT_GT(storage_.reads, 1'000u);
}

TEST_F(StoredState, ASlotMovesWithinTheLimitsAndItsValuesAreFetchedAhead) {
  for (int i = 0; i < 200; ++i) {
    run({"set", "{a}" + std::to_string(i), large(i)});
    run({"xadd", "{a}stream", "*", "field", large(i)});
  }
  sweep(log_.state);
  values_->limits.unstored_bytes_max = 100'000;
  const auto all = std::bitset<slots>().set();
  SlotSender sender(all);
  SlotReceiver receiver(all);
  for (sender.begin_iteration(log_.state.data().keyspace); !sender.iteration_ended();) {
    WantedValues wanted;
    sender.want_values(20'000, wanted);
    wanted.fetch();
    storage_.reads = 0;
    ASSERT_TRUE(receiver.take(sender.next(20'000).view(), 0, values_.get()));
    ASSERT_EQ(storage_.reads, 0u);
    ASSERT_LE(receiver.footprint().unstored, 100'000u);
  }
  for (int i = 0; i < 200; ++i) run({"append", "{a}" + std::to_string(i), "more"});
  run({"xtrim", "{a}stream", "maxlen", "50"});
  for (sender.begin_iteration(log_.state.data().keyspace); !sender.iteration_ended();)
    ASSERT_TRUE(receiver.take(sender.next(20'000).view(), 0, values_.get()));
  EXPECT_EQ(receiver.digest(), sender.digest());
}

TEST_F(StoredState, TheForecastLooksAtNoRangeBeyondTheArguments) {
  fill_stream();
  sweep(log_.state);
  const std::string_view words[] = {"s", "-", "+"};
  WantedValues wanted;
  want_values(log_.state.data(), *find_command("bitcount"), 0, std::span(words).first(1), wanted);
  EXPECT_EQ(wanted.bytes(), 0u);
}

TEST_F(StoredState, CommandsAboutKeysReadNothing) {
  run({"set", "a", large(1)});
  run({"hset", "h", "f", large(2)});
  sweep(log_.state);
  for (const LogDriver::Words& words :
       std::vector<LogDriver::Words>{{"exists", "a", "h"},
                                     {"type", "h"},
                                     {"expire", "h", "100"},
                                     {"ttl", "h"},
                                     {"rename", "h", "g"},
                                     {"copy", "g", "h"},
                                     {"copy", "a", "b"},
                                     {"copy", "a", "c"},
                                     {"scan", "0"},
                                     {"setnx", "a", "x"},
                                     {"set", "a", "x"},
                                     {"set", "c", "x", "XX", "KEEPTTL"},
                                     {"del", "h", "g"}}) {
    EXPECT_NE(run(words)[0], '-') << words[0];
    EXPECT_EQ(std::exchange(storage_.reads, 0), 0u) << words[0];
  }
  EXPECT_EQ(run({"get", "b"}), bulk(large(1)));
}

TEST_F(StoredState, ACheckpointKeepsItsValuesUntilTheNextOne) {
  run({"set", "a", large(1), "EX", "100"});
  for (int i = 0; i < 5; ++i) run({"xadd", "s", "*", "f", large(i)});
  sweep(log_.state);
  run({"xadd", "s", "*", "f", large(9)});
  EXPECT_EQ(through_snapshot(log_.state, 1).digest(), log_.state.digest());
  EXPECT_EQ(storage_.reads, 0u);
  run({"flushall"});
  reclaim_all();
  EXPECT_EQ(storage_.contents.size(), 6u);
  values_->keep_checkpoints_from(2);
  values_->free_retired(100);
  EXPECT_EQ(storage_.contents.size(), 0u);
}

TEST_F(StoredState, OnlyACheckpointMayNameValues) {
  run({"set", "a", large(1)});
  sweep(log_.state);
  EXPECT_FALSE(SnapshotLoader().feed(SnapshotSource(log_.state, 1).next(10'000)->view()));
}

TEST_F(StoredState, AScriptThatChangesAllValuesStaysWithinTheLimits) {
  for (int i = 0; i < 200; ++i) run({"set", std::to_string(i), large(i)});
  sweep(log_.state);
  values_->limits = {.cache_bytes_max = 50'000, .unstored_bytes_max = 50'000};
  const std::string script = "for i = 0, 199 do redis.call('append', i, '!') end";
  run({"eval", script, "0"});
  EXPECT_LT(log_.state.data().keyspace.footprint().unstored + values_->cache.bytes(), 120'000u);
  EXPECT_EQ(run({"get", "7"}), bulk(large(7) + "!"));
}

TEST_F(StoredState, ALoadEvictsWhatTheSameCommandHasRead) {
  fill_stream();
  const LogDriver::Words claim{"xautoclaim", "s", "g", "d", "0", "0", "COUNT", "1000"};
  const std::string expected = run(claim);
  store_with_small_limits();
  EXPECT_TRUE(run(claim) == expected);
  EXPECT_LE(storage_.cache_bytes_peak, 50'000u);
}

TEST_F(StoredState, BlocksAreStoredWhileOneCommandChangesThem) {
  fill_stream();
  store_with_small_limits();
  LogDriver::Words thin_out{"xdel", "s"};
  for (int i = 1; i <= 400; i += 2) thin_out.push_back(std::to_string(i));
  EXPECT_EQ(run(thin_out), ":200\r\n");
  EXPECT_LE(unstored_bytes(), 50'000u);
}

TEST_F(StoredState, TrimmingPassesOverTheBacklog) {
  fill_stream();
  store_with_small_limits();
  run({"xack", "s", "g", "301"});
  run({"xadd", "s", "ACKED", "MAXLEN", "~", "10", "*", "f", "v"});
  EXPECT_LT(storage_.reads, 25u);
  EXPECT_EQ(run({"xrange", "s", "301", "301"}), "*0\r\n");
  // This block then has one entry and one pending id, which differ.
  run({"xdel", "s", "201"});
  run({"xack", "s", "g", "202"});
  EXPECT_EQ(run({"xtrim", "s", "MAXLEN", "10", "ACKED"}), ":1\r\n");
}

TEST_F(StoredState, EarlierValuesWaitForTheirFeedOnTheDisk) {
  fill_hashes();
  run({"feed", "create", "changes", "PREFIX", "h", "WHOLE", "10"});
  SessionDriver plain = log_;
  store_with_small_limits();
  std::vector<LogDriver::Words> commands;
  commands.reserve(200);
  for (int i = 0; i < 200; ++i) commands.push_back({"hdel", "h" + std::to_string(i), "body"});
  log_.exec(commands);
  EXPECT_GT(storage_.reads, 380u) << "once for the command, and once for the feed";
  EXPECT_LE(storage_.cache_bytes_peak, 50'000u);
  plain.exec(commands);
  EXPECT_EQ(log_.state.digest(), plain.state.digest());
}

TEST_F(StoredState, UndoingChangesStaysWithinTheLimits) {
  limit_memory(300'000);
  for (int i = 0; i < 40; ++i) run({"set", std::to_string(i), large(i)});
  store_with_small_limits();
  const std::string script =
      "for i = 0, 39 do redis.call('append', i, '!') end "
      "for i = 0, 999 do redis.call('publish', 'too', 'many') end";
  EXPECT_EQ(run({"eval", script, "0"})[0], '-');
  EXPECT_LE(unstored_bytes(), 60'000u);
  EXPECT_TRUE(run({"get", "7"}) == bulk(large(7)));
}

TEST_F(StoredState, HashesWithDeadlinesAreStoredAtEveryLevel) {
  for (const bool is_older : {true, false}) {
    const uint16_t level = first_level_of(Old::cold_field_deadlines);
    log_ = SessionDriver(is_older ? static_cast<uint16_t>(level - 1) : level);
    limit_memory(300'000);
    fill_hashes();
    store_with_small_limits();
    for (int i = 0; i < 200; ++i)
      ASSERT_EQ(run({"hexpire", "h" + std::to_string(i), "10", "FIELDS", "1", "n"}),
                "*1\r\n:1\r\n");
    EXPECT_LT(log_.state.memory_bytes() - log_.state.data().keyspace.footprint().storable +
                  unstored_bytes(),
              150'000u);
    EXPECT_EQ(is_out_of_memory(log_.state.data()), is_older);
    storage_.reads = 0;
    const uint64_t digest = log_.state.digest();
    log_.state = through_snapshot(log_.state, 1);
    EXPECT_EQ(log_.state.digest(), digest);
    EXPECT_EQ(storage_.reads > 0, is_older) << "older versions need their contents";
    EXPECT_EQ(log_.state.next_deadline_ms(), 11'000);
    log_.stamp(11'000);
    EXPECT_LE(unstored_bytes(), 60'000u);
    EXPECT_EQ(run({"hvals", "h7"}), "*1\r\n" + bulk(large(7)));
  }
}

TEST_F(StoredState, CommandsTakeManyValuesOneAtATime) {
  fill_hashes();
  LogDriver::Words strings, sets;
  for (int i = 0; i < 100; ++i) {
    run({"set", strings.emplace_back(std::to_string(i)), large(i * i)});
    run({"sadd", sets.emplace_back("s" + std::to_string(i)), large(0), std::to_string(i)});
    run({"sadd", "numbers", std::to_string(i)});
  }
  SessionDriver plain = log_;
  limit_memory(300'000);
  sweep(log_.state);
  const auto expect_same = [&](LogDriver::Words words, const LogDriver::Words& keys = {}) {
    words.insert(words.end(), keys.begin(), keys.end());
    EXPECT_TRUE(run(words) == plain.run(words)) << words[0] << " " << words[1];
  };
  for (const char* operation : {"AND", "OR", "XOR", "DIFF", "DIFF1", "ANDOR", "ONE"}) {
    expect_same({"bitop", operation, "result"}, strings);
    expect_same({"get", "result"});
  }
  for (const std::string operation : {"union", "inter", "diff"}) {
    expect_same({"s" + operation}, sets);
    expect_same({"z" + operation, "100"}, sets);
  }
  expect_same({"sort", "numbers", "BY", "h*->n", "LIMIT", "0", "3", "GET", "h*->body"});
  EXPECT_LE(storage_.cache_bytes_peak, 15'000u);
}

TEST_F(StoredState, TheCeilingCountsOnlyWhatMustStayInMemory) {
  limit_memory(100'000);
  int keys = 0;
  while (run({"set", std::to_string(keys), large(keys)}) == "+OK\r\n" && keys < 2'000) ++keys;
  EXPECT_NEAR(keys, 100'000 / 160.0, 50);
  LogDriver::Words all{"mget"};
  for (int i = 0; i < 100; ++i) all.push_back(std::to_string(i));
  EXPECT_THAT(run(all), ::testing::HasSubstr("name fewer keys"));
  all[0] = "del";
  EXPECT_EQ(run(all), ":100\r\n");
  EXPECT_FALSE(is_out_of_memory(log_.state.data()));
  run({"#8", "maxmemory", "1000000"});
  EXPECT_TRUE(is_out_of_memory(log_.state.data()));
}

TEST_F(StoredState, ASnapshotThatExceedsMemoryIsStoredWhileItIsLoaded) {
  limit_memory(10'000'000);
  for (int i = 0; i < 100; ++i) {
    run({"set", std::to_string(i), large(i)});
    run({"xadd", "s", "*", "f", large(i)});
  }
  values_->limits.unstored_bytes_max = 50'000;
  const State loaded = through_snapshot(log_.state, 0);
  EXPECT_LE(loaded.data().keyspace.footprint().unstored, 50'000u);
  EXPECT_EQ(loaded.digest(), log_.state.digest());
}

}  // namespace
}  // namespace coterie::state
