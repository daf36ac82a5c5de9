// A command on a collection in blocks costs what it touches.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/edits/edit_writer.h"
#include "coterie/server/state/edits/slot_receiver.h"
#include "coterie/server/state/edits/slot_sender.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/rewrite_budget.h"
#include "tests/blocks/state_in_blocks.h"

namespace coterie::state::blocks {
namespace {

using Words = LogDriver::Words;

class BlockCosts : public ::testing::Test, protected TieredLog {
 protected:
  static constexpr int elements = 20'000;

  static std::string name(int number) { return fmt::format("{:06}{:n>94}", number, ""); }

  // The key is the command's name. `word` gives what precedes the name of an element.
  void fill(const std::string& command, std::string (*word)(int) = nullptr, int count = elements) {
    for (int first = 0; first < count; first += 500) {
      Words words{command, command};
      for (int i = first; i < first + 500; ++i) {
        if (word != nullptr) words.push_back(word(i));
        words.push_back(name(i));
      }
      run(words);
    }
    sweep();
    forget_counts();
  }
  void fill_all() {
    fill("rpush");
    fill("sadd");
    fill("hset", [](int i) { return std::to_string(i); });
    fill("zadd", [](int i) { return std::to_string(i / 1'000); });
  }

  // As a node does it.
  std::string fetch_and_run(const Words& words) {
    values->trim();
    WantedValues wanted;
    const std::string request = encoded(words);
    std::vector<std::string_view> args;
    do {
      want_values(log.state.data(), CommandView::trusted(request), wanted, args);
      wanted.fetch();
    } while (wanted.take_second_look());
    return run(words);
  }
};

TEST_F(BlockCosts, LengthsReadNothing) {
  fill_all();
  run({"hexpire", "hset", "100", "FIELDS", "1", "7"});
  run({"hset", "small", "f", std::string(1'000, 'v')});
  run({"set", "string", std::string(1'000, 'v')});
  run({"setbit", "bits", "8000000", "1"});
  sweep();
  forget_counts();
  for (const Words& words : std::vector<Words>{{"llen", "rpush"},
                                               {"scard", "sadd"},
                                               {"hlen", "hset"},
                                               {"zcard", "zadd"},
                                               {"zcount", "zadd", "-inf", "+inf"}})
    EXPECT_EQ(fetch_and_run(words), ":20000\r\n") << words[0];
  EXPECT_EQ(fetch_and_run({"hlen", "small"}), ":1\r\n");
  EXPECT_EQ(fetch_and_run({"strlen", "string"}), ":1000\r\n");
  EXPECT_EQ(fetch_and_run({"strlen", "bits"}), ":1000001\r\n");
  EXPECT_EQ(storage.read_bytes, 0u);
}

TEST_F(BlockCosts, CommandsFetchAheadTheFewBlocksThatTheyUse) {
  fill_all();
  for (int i = 0; i < elements; i += 500) {
    Words words{"zadd", "names"};
    for (int j = i; j < i + 500; ++j) words.insert(words.end(), {"0", name(j)});
    run(words);
  }
  run({"setbit", "bits", "8000000", "1"});
  for (int i = 0; i < 30; ++i) run({"setbit", "bits", std::to_string(i * 262'144), "1"});
  const std::string some = name(12'345);
  for (const Words& words :
       std::vector<Words>{{"rpop", "rpush", "100"},
                          {"lpush", "rpush", "x"},
                          {"blpop", "rpush", "0"},
                          {"lindex", "rpush", "9000"},
                          {"lrange", "rpush", "9000", "9009"},
                          {"ltrim", "rpush", "5000", "-5000"},
                          {"hget", "hset", "12345"},
                          {"hset", "hset", "777", "x"},
                          {"hexpire", "hset", "100", "FIELDS", "1", "778"},
                          {"hscan", "hset", "4000000000000000"},
                          {"sismember", "sadd", some},
                          {"srem", "sadd", some},
                          {"zscore", "zadd", some},
                          {"zrank", "zadd", some},
                          {"zadd", "zadd", "CH", "3", some},
                          {"zincrby", "zadd", "5", some},
                          {"zpopmin", "zadd"},
                          {"zrevrange", "zadd", "5000", "5009"},
                          {"zrange", "zadd", "(5", "9", "BYSCORE", "LIMIT", "0", "10"},
                          {"zremrangebyrank", "zadd", "9000", "9001"},
                          {"zrangebylex", "names", "[012000", "+", "LIMIT", "0", "10"},
                          {"setbit", "bits", "4000000", "1"},
                          {"getrange", "bits", "70000", "70010"}}) {
    sweep();
    forget_counts();
    EXPECT_NE(fetch_and_run(words)[0], '-') << words[0];
    EXPECT_EQ(storage.blocking_reads, 0u) << words[0];
    EXPECT_GT(storage.read_bytes, 0u) << words[0];
    EXPECT_LT(storage.read_bytes, 80'000u) << words[0];
    sweep();
    EXPECT_LT(storage.written_bytes, 100'000u) << words[0];
  }
}

TEST_F(BlockCosts, PopsFromManyQueuesReadAheadWithinTheLimit) {
  constexpr int queues = 40;
  for (int i = 0; i < queues; ++i) {
    for (int job = 0; job < 12; ++job)
      run({"rpush", name(i), std::to_string(job * queues + i) + std::string(100'000, 'j')});
  }
  sweep();
  values->trim();
  forget_counts();
  values->read_ahead_bytes = 1u << 20;
  WantedValues wanted;
  std::vector<std::string_view> args;
  for (int i = 0; i < queues; ++i) {
    const std::string request = encoded({"lpop", name(i)});
    want_values(log.state.data(), CommandView::trusted(request), wanted, args);
  }
  wanted.fetch();
  EXPECT_GT(storage.read_bytes, values->read_ahead_bytes / 2);
  EXPECT_LT(storage.read_bytes, 2 * values->read_ahead_bytes);
}

TEST_F(BlockCosts, OneFieldCostsOneBlockOnAverage) {
  constexpr int rounds = 200;
  for (int i = 0; i < 500; ++i)
    run({"hset", "medium", std::to_string(i), name(i) + std::string(900, 'v')});
  fill("hset", [](int i) { return std::to_string(i); });
  for (const char* key : {"medium", "hset"}) {
    forget_counts();
    for (int i = 0; i < rounds; ++i) fetch_and_run({"hget", key, std::to_string(i)});
    EXPECT_LT(storage.read_bytes / rounds, 14'000u) << key;
    for (int i = 0; i < rounds; ++i) {
      run({"hset", key, std::to_string(i), name(i + 1)});
      sweep();
    }
    EXPECT_LT(storage.written_bytes / rounds, 15'000u) << key;
  }
}

TEST_F(BlockCosts, TheCeilingCountsAFewPercentOfALargeCollection) {
  fill_all();
  EXPECT_LT(counted_bytes(log.state.data()), 4 * elements * 100 / 20u);
  EXPECT_EQ(footprint().storable_at(first_level_of(Old::cold_collections) - 1), 0u);
  EXPECT_LE(values->size() * storable::block_overhead_bytes,
            (footprint().heap - footprint().storable) / 10 * 11);
}

TEST_F(BlockCosts, MediumCollectionsAreStoredWholeWhenMemoryLacksRoomForTheirBlocks) {
  fill("sadd", nullptr, 2'000);
  EXPECT_TRUE(value_of("sadd").has_stored_leaves());
  values->limits.directory_bytes_max = footprint().directory / 2;
  sweep();
  EXPECT_TRUE(value_of("sadd").is_stored());
  EXPECT_EQ(footprint().directory, 0u);
}

TEST_F(BlockCosts, OneCommandStoresBlocksWhileItChangesThem) {
  fill("zadd", [](int i) { return std::to_string(i); });
  values->limits.changing_bytes_max = 100'000;
  EXPECT_EQ(run({"zremrangebyrank", "zadd", "0", "999"}), ":1000\r\n");
  EXPECT_LT(footprint().unstored, 300'000u);
}

TEST_F(BlockCosts, AResultThatExceedsMemoryIsRefused) {
  fill_all();
  log.apply(block_of({}, {encoded({"#12", "1000000"})}));
  for (const Words& words : std::vector<Words>{{"sunionstore", "result", "sadd"},
                                               {"sdiffstore", "result", "sadd", "none"},
                                               {"sinter", "sadd", "sadd"},
                                               {"zinterstore", "result", "1", "zadd"},
                                               {"zrangestore", "result", "zadd", "0", "-1"},
                                               {"sort", "rpush", "ALPHA", "LIMIT", "0", "1"}})
    EXPECT_THAT(run(words), ::testing::StartsWith("-OOM")) << words[0];
  EXPECT_EQ(run({"sintercard", "2", "sadd", "sadd"}), ":20000\r\n");
  EXPECT_EQ(run({"zrangestore", "result", "zadd", "0", "99"}), ":100\r\n");
  EXPECT_EQ(run({"sort", "rpush", "BY", "nosort", "LIMIT", "7", "1"}), "*1\r\n" + bulk(name(7)));
}

TEST_F(BlockCosts, OnATightDiskARequestCountsOnlyItsBlocks) {
  fill_all();
  const auto counted = [&](const Words& words, int times = 1) {
    RewriteBudget budget(UINT64_MAX);
    const std::string request = encoded(words);
    for (int i = 0; i < times; ++i) budget.admits(log.state.data(), CommandView::trusted(request));
    return budget.bytes();
  };
  EXPECT_THAT(counted({"rpop", "rpush"}, 100),
              ::testing::AllOf(::testing::Gt(0u), ::testing::Lt(50'000u)));
  EXPECT_LT(counted({"hdel", "hset", "1", "2"}), 50'000u);
  EXPECT_LT(counted({"zremrangebyscore", "zadd", "50", "60"}), 70'000u);
  EXPECT_GT(counted({"zremrangebyscore", "zadd", "5", "6"}), 2'000'000u);
}

TEST_F(BlockCosts, ACheckpointNamesTheBlocksAndKeepsThem) {
  fill_all();
  const uint64_t digest = log.state.digest(), blocks = values->size();
  EXPECT_LT(reload(1), blocks * 120);
  EXPECT_EQ(log.state.digest(), digest);
  EXPECT_EQ(storage.read_bytes, 0u);
  run({"flushall"});
  reclaim_all();
  EXPECT_EQ(storage.contents.size(), blocks);
}

TEST_F(BlockCosts, AnIncrementKeepsTheBlocksOfUnchangedCollections) {
  fill_all();
  const uint64_t blocks = values->size();
  log.state.take_changes(true);
  run({"set", "other", "1"});
  {
    ChangedKeys changes = log.state.take_changes(true);
    SnapshotSource source(log.state, 1);
    source.keep_to(std::move(changes));
    uint64_t bytes = 0;
    while (const auto piece = source.next(5'000)) bytes += piece->size();
    EXPECT_LT(bytes, 5'000u);
  }
  run({"flushall"});
  reclaim_all();
  EXPECT_EQ(storage.contents.size(), blocks);
}

TEST_F(BlockCosts, ABackupIsWrittenAndLoadedInOnePassWithinTheLimits) {
  fill_all();
  for (int i = 0; i < elements; i += 500) {
    Words words{"hexpire", "hset", std::to_string(1'000 + i), "FIELDS", "500"};
    for (int j = i; j < i + 500; ++j) words.push_back(std::to_string(j));
    run(words);
  }
  sweep();
  forget_counts();
  TieredLog restored;
  restored.values->limits.unstored_bytes_max = 200'000;
  SnapshotSource source(log.state);
  SnapshotLoader loader(SnapshotLoader::Keep::all, restored.values, 1);
  uint64_t bytes = 0;
  for (ReadAhead ahead; ahead.is_ready(source, 100'000); ahead.go_on()) {
    const auto piece = source.next(100'000);
    if (!piece) break;
    ASSERT_TRUE(loader.feed(piece->view()));
    bytes += piece->size();
  }
  restored.log.state = loader.finish().value_or(State());
  EXPECT_EQ(restored.log.state.digest(), log.state.digest());
  EXPECT_LE(restored.footprint().unstored, 200'000u);
  EXPECT_LT(storage.blocking_reads, values->size() / 20);
  EXPECT_LT(storage.read_bytes, bytes / 4 * 5);
  EXPECT_LT(restored.storage.written_bytes + restored.storage.read_bytes, bytes / 4 * 5);
}

TEST_F(BlockCosts, CollectionsWithTwoOrdersMoveInOnePassAndCanBeCopiedHalfWay) {
  fill("zadd", [](int i) { return std::to_string(i); });
  for (int i = 0; i < elements; ++i) {
    run({"hsetex", "timed", "EX", std::to_string(9'000 + i), "FIELDS", "1", std::to_string(i),
         std::string(100, 'v')});
  }
  sweep();
  values->limits.unstored_bytes_max = 200'000;
  const auto all = std::bitset<slots>().set();
  SlotSender sender(all);
  SlotReceiver receiver(all);
  std::vector<SlotReceiver> half_way;
  forget_counts();
  int pieces = 0;
  for (sender.begin_iteration(log.state.data().keyspace); !sender.iteration_ended(); ++pieces) {
    ASSERT_TRUE(receiver.take(sender.next(50'000).view(), 0, values.get()));
    ASSERT_LE(receiver.footprint().unstored, 3'000'000u);
    if (pieces % 23 == 0) half_way.push_back(receiver);
  }
  EXPECT_EQ(receiver.digest(), sender.digest());
  EXPECT_LT(storage.read_bytes, 4 * log.state.data().keyspace.footprint().nominal);
  for (const SlotReceiver& original : half_way) {
    SlotReceiver copy(all);
    SlotReceiver::Copier copier(original);
    while (const auto piece = copier.next(50'000)) ASSERT_TRUE(copy.take(piece->view(), 0));
    copy.note_revision(original.highest_revision());
    Digest of_copy, of_original;
    copy.add_to(of_copy);
    original.add_to(of_original);
    EXPECT_EQ(of_copy.value(), of_original.value());
    EXPECT_EQ(copy.footprint(), original.footprint());
  }
}

TEST_F(BlockCosts, TreesThatHaveOnlyBegunHaveASizeAndCannotBeClosed) {
  for (const ValueType type : {ValueType::sorted_set, ValueType::hash}) {
    PayloadBuilder bytes;
    EditWriter out(bytes, 1'000);
    out.put(EditKind::open_new, uint8_t{0}, std::string_view("key"), static_cast<uint8_t>(type),
            uint64_t{1}, no_deadline);
    constexpr uint64_t one = 1;
    type == ValueType::hash ? out.put(EditKind::begin_trees, 3 * one, one, one, one)
                            : out.put(EditKind::begin_trees, 2 * one, one, one);
    SlotReceiver receiver(std::bitset<slots>().set());
    ASSERT_TRUE(receiver.take(bytes.take().view(), 0));
    EXPECT_LT(receiver.footprint().heap, 10'000u);
    out.put(EditKind::close_key);
    EXPECT_FALSE(receiver.take(bytes.view(), 0));
  }
}

TEST_F(BlockCosts, ALargeHashWithDeadlinesIsListedInOnePassWithoutItsExpiredFields) {
  for (int i = 0; i < elements; ++i) {
    run({"hsetex", "timed", "EX", std::to_string(9'000 + i), "FIELDS", "1", std::to_string(i),
         std::string(100, 'v')});
  }
  run({"hset", "timed", "lasting", "v"});
  sweep();
  const Record& record = *log.state.data().keyspace.find(0, KeyPlace("timed"), 0);
  forget_counts();
  EXPECT_TRUE(run({"hvals", "timed"}).starts_with("*" + std::to_string(elements + 1)));
  Dump dump(record.value, record.value.hash().first_deadline_ms() + 4'500);
  while (!dump.advance(100)) continue;
  EXPECT_LT(storage.read_bytes, 3 * record.value.content_bytes());
  const Result<Value> restored = restore_value(dump.take(), 0);
  ASSERT_TRUE(restored);
  EXPECT_EQ(
      restored->elements(),
      elements + 1 - record.value.hash().expired(record.value.hash().first_deadline_ms() + 4'500));
}

TEST_F(BlockCosts, ASlotMovesWithinTheLimitsAndItsLaterRoundsReadWhatHasChanged) {
  fill("rpush", nullptr, 3 * elements);
  fill("hset", [](int i) { return std::to_string(i); });
  values->limits.unstored_bytes_max = 200'000;
  const auto all = std::bitset<slots>().set();
  SlotSender sender(all);
  SlotReceiver receiver(all);
  for (int round = 0; round < 2; ++round) {
    forget_counts();
    for (sender.begin_iteration(log.state.data().keyspace); !sender.iteration_ended();) {
      ASSERT_TRUE(receiver.take(sender.next(20'000).view(), 0, values.get()));
      ASSERT_LE(receiver.footprint().unstored, 1'500'000u);  // until it is large, a key stays whole
    }
    EXPECT_EQ(receiver.digest(), sender.digest());
    if (round == 1) {
      EXPECT_LT(storage.read_bytes, 300'000u);
    }
    run({"lpop", "rpush", "300"});
    run({"hset", "hset", "5", "x"});
    sweep();
  }
}

}  // namespace
}  // namespace coterie::state::blocks
