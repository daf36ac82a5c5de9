// A replay for a few keys gives what a whole replay gives, whatever the log does with the others.
#include "coterie/operate/backup/key_filter.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/operate/backup/memory_store_for_test.h"
#include "coterie/operate/backup/replay.h"
#include "coterie/operate/backup/sharded_source_for_test.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::backup::testing {
namespace {

struct LogAfterSnapshot {
  std::vector<NodeCluster::Words> commands;  // an empty one lets a deadline pass
  int replays = 0;
  bool omits = false;  // in the last of them
};

NodeCluster::Words store_result_of(std::string_view call) {
  return {"eval", fmt::format("redis.call('set', 't:a', cjson.encode({}))", call), "0"};
}

std::string chosen_part_of(const state::State& state) {
  const state::Record* record = state.data().keyspace.find(0, state::KeyPlace("t:a"), 0);
  return fmt::format(
      "digest {}, revision {}, bytes {}",
      record != nullptr ? state::RecordTraits::digest(state::SharedRecord(record)) : 0,
      state.revision().value, state::counted_bytes(state.data()));
}

void check_filter_with(const LogAfterSnapshot& log) {
  ShardedSource source(1, 1);
  MemoryStore store;
  Shipper shipper(source, store, {.fast = true});
  NodeCluster::Words fill{"mset", "t:a", "1"};
  for (int i = 0; i < 200; ++i)
    fill.insert(fill.end(), {fmt::format("other:{}", i), fmt::format("other:{}", i + 1)});
  ASSERT_EQ(source.ask(fill), NodeCluster::ok);
  source.ask({"pexpire", "other:9", "20000"});
  ASSERT_TRUE(shipper.round());
  for (const NodeCluster::Words& command : log.commands) {
    if (command.empty()) {
      source.wait(seconds(21));
    } else {
      EXPECT_NE(source.ask(command)[0], '-');
    }
  }
  ASSERT_TRUE(shipper.round());

  const std::vector<Chain> chains = *read_chains(store);
  KeyFilter filter([](uint8_t, std::string_view key) { return key.starts_with("t:"); }, 0);
  const Reading filtered{.needs_keys = false, .filter = &filter};
  Result<Replayed> part = replay(store, {&chains[0]}, {}, filtered);
  int replays = 1;
  for (; filter.asks_for_another_replay(); ++replays)
    part = replay(store, {&chains[0]}, {}, filtered);
  ASSERT_TRUE(part) << part.error().message;
  EXPECT_EQ(chosen_part_of(part->state),
            chosen_part_of(replay(store, {&chains[0]}, {}, {})->state));
  EXPECT_EQ(replays, log.replays);
  EXPECT_EQ(part->state.data().keyspace.records() < 10, log.omits);
}

TEST(KeyFilter, KeepsOnlyWhatTheLogUses) {
  const LogAfterSnapshot logs[] = {
      {{}, 1, true},
      {{{"incr", "t:a"}}, 1, true},
      {{{"set", "other:1", "x", "nx"}, {"set", "new", "x"}, {"incr", "t:a"}}, 2, true},
      {{{"rename", "other:5", "t:a"}}, 2, true},
      {{store_result_of("redis.call('get', 'other:5')")}, 2, true},
      {{{}, {"incr", "t:a"}}, 2, true},  // other:9 expires
      {{store_result_of("redis.call('get', redis.call('get', 'other:5') or 'none')")}, 3, false},
      {{store_result_of("redis.call('dbsize')")}, 2, false},
      {{store_result_of("redis.call('randomkey')")}, 2, false},
      {{store_result_of("redis.call('keys', '*7')")}, 2, false},
      {{store_result_of("redis.call('scan', '0')")}, 2, false},
      {{{"swapdb", "0", "1"}, {"swapdb", "0", "1"}}, 2, false},
      {{{"ft.create", "index", "schema", "f", "text"}}, 2, false}};
  for (const LogAfterSnapshot& log : logs) {
    SCOPED_TRACE(::testing::PrintToString(log.commands));
    check_filter_with(log);
  }
}

}  // namespace
}  // namespace coterie::backup::testing
