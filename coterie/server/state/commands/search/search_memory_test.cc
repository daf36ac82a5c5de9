// What indexes may take of a request's memory and of a script's steps.
#include "coterie/server/state/commands/search/search_test_util.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/search/index.h"

namespace coterie::state {

namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class SearchMemory : public Search {
 protected:
  static constexpr uint64_t ceiling = 2u << 20, bound = ceiling + ceiling / 4;

  SearchMemory() { log_.set_ceiling(ceiling); }

  // No two are alike, so each takes more than 160 bytes of an index.
  std::string ids(int count) {
    std::string text;
    while (count-- > 0) text += std::to_string(++last_id_) + " ";
    return text;
  }
  const StateData& data() const { return log_.state.data(); }
  const search::Index& index() const { return *data().keyspace.indexes()[0]; }
  void expect_refused(const std::string& line, const LogDriver::Words& more = {}) {
    const auto content = [&] { return std::pair(data().keyspace.digest(), counted_bytes(data())); };
    const auto before = content();
    EXPECT_THAT(run(line, more), StartsWith("-OOM")) << line;
    EXPECT_EQ(content(), before) << line;
  }
  void build() {
    while (is_indexing(data())) log_.stamp(log_.now_ms);
  }

  int last_id_ = 100'000;
};

TEST_F(SearchMemory, TheDefinitionsOfAllIndexesAreBounded) {
  std::string fields = " PREFIX 1 none: SCHEMA";
  for (int i = 0; i < 1'000; ++i) fields += " f" + std::to_string(i) + " TAG";
  for (int i = 0; i < 25; ++i) ASSERT_EQ(run("ft.create n" + std::to_string(i) + fields), "+OK");
  expect_refused("ft.create more" + fields);
  EXPECT_EQ(run("ft.dropindex n0"), "+OK");
  EXPECT_EQ(run("ft.create more" + fields), "+OK");
}

TEST_F(SearchMemory, AWriteThatTheIndexesHaveNoRoomForChangesNothing) {
  expect_refused("hset a w", {ids(20'000)});
  expect_refused(
      "eval", {"redis.call('del', 'b') redis.call('hset', 'a', 'w', ARGV[1])", "0", ids(20'000)});
  run("ft.create j ON JSON PREFIX 1 j SCHEMA $ AS w TEXT");
  LogDriver::Words documents;
  for (int i = 0; i < 100; ++i)
    documents.insert(documents.end(), {"j" + std::to_string(i), "$", '"' + ids(200) + '"'});
  expect_refused("json.mset", documents);
  ASSERT_EQ(run("json.set outside $", {'"' + ids(20'000) + '"'}), "+OK");
  expect_refused("rename outside j");
  expect_refused("copy outside j");
  expect_refused("restore j 0", {ask("dump outside").text});
  EXPECT_EQ(found("dog"), "ab");
  EXPECT_EQ(run("hset a w", {ids(5'000)}), ":0");
  log_.reload();
}

TEST_F(SearchMemory, AllIndexesShareTheRoom) {
  for (int i = 0; i < 50; ++i) run("ft.create " + std::to_string(i) + " SCHEMA w TEXT");
  expect_refused("hset d w", {ids(500)});
  EXPECT_EQ(run("hset d w", {ids(50)}), ":1");
}

TEST_F(SearchMemory, AFullNodeLetsIndexedKeysShrink) {
  run("hset a w", {ids(5'000)});
  log_.set_ceiling(ceiling / 8);
  EXPECT_EQ(run("hdel a t"), ":1");
  EXPECT_EQ(run("rename a d"), "+OK");
  EXPECT_EQ(found("100001"), "d");
}

TEST_F(SearchMemory, AKeyThatNoIndexCanHoldIsRefused) {
  expect_refused("hset a w", {std::string(70'000, 'w')});
  run("ft.create j SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2");
  expect_refused("hset a v \xff\xff\xff\xff");
}

TEST_F(SearchMemory, AQueryFailsRatherThanMissAKeyThatItsIndexCannotHold) {
  log_.set_ceiling(0);
  const auto expect_missed = [&](const std::string& key) {
    for (const char* query : {"ft.search j *", "ft.search j cats", "ft.aggregate j * GROUPBY 0"})
      EXPECT_THAT(run(query), HasSubstr("cannot hold the key '" + key + "'")) << query;
  };
  fill(200);
  run("hset d x", {"cats " + std::string(70'000, 'w')});
  run("hset e m none x cats");
  run("ft.create j SCHEMA m NUMERIC x TEXT");
  for (; is_indexing(data()); log_.stamp(log_.now_ms)) expect_missed("d");
  log_.reload();
  expect_missed("d");
  run("#8 search-omit-unindexable yes");
  EXPECT_EQ(run("ft.search j cats"), "*[:0 ]");
  run("#8 search-omit-unindexable no");
  EXPECT_EQ(run("hset d x cats"), ":0");
  EXPECT_EQ(run("ft.search j cats NOCONTENT"), "*[:1 $d ]");

  run("hset e x", {std::string(70'000, 'w')});
  expect_refused("hdel e m");
  run("hpexpire e 10 FIELDS 1 m");
  log_.stamp(log_.now_ms + 20);
  expect_missed("e");
  run("ft.dropindex j DD");
  EXPECT_EQ(run("exists e"), ":0");
}

TEST_F(SearchMemory, AKeyThatCannotBeRefusedWaitsForRoomAndIsFoundMeanwhile) {
  ASSERT_EQ(run("hset d n none w", {ids(20'000)}), ":2");  // it is left out, for its number
  run("hpexpire d 10 FIELDS 1 n");
  log_.stamp(log_.now_ms + 20);
  build();
  EXPECT_LT(counted_bytes(data()), bound);
  EXPECT_GT(index().pause.room, 0u);
  log_.reload();
  EXPECT_FALSE(is_indexing(data()));
  EXPECT_EQ(found("100001 | dog"), "abd");
  log_.set_ceiling(8 * ceiling);
  build();
  EXPECT_TRUE(index().backlog.empty());
  EXPECT_EQ(found("100001 | dog"), "abd");
}

TEST_F(SearchMemory, ANewIndexFailsBeforeAKeyThatIsTooLarge) {
  run("hset d x", {ids(20'000)});
  run("ft.create j SCHEMA x TEXT");
  EXPECT_LT(counted_bytes(data()), bound);
  build();
  EXPECT_THAT(run("ft.search j *"), StartsWith("-OOM"));
}

TEST(SearchBelowLevel19, AnIndexThatHasOutgrownMemoryIsDeferredWhenTheLevelRises) {
  SessionDriver log(18);
  log.set_ceiling(2'000'000);
  log.run({"ft.create", "i", "SCHEMA", "w", "TEXT"});
  std::string text;
  for (int i = 0; i < 20'000; ++i) text += std::to_string(i) + " ";
  EXPECT_EQ(log.run({"hset", "a", "w", text}), ":1\r\n");
  EXPECT_EQ(room_to_grow(log.state.data()), 0u);
  log.feature_level = 19;
  EXPECT_EQ(log.run({"set", "k", "v"}), "+OK\r\n");
  EXPECT_THAT(log.run({"ft.search", "i", "777", "NOCONTENT"}), HasSubstr("total_results\r\n:1"));
}

TEST(SearchBelowLevel19, AKeyThatWasLeftOutIsNamedWhenTheLevelRises) {
  SessionDriver log(18);
  log.run({"ft.create", "i", "SCHEMA", "w", "TEXT"});
  log.run({"hset", "a", "w", std::string(70'000, 'w')});
  EXPECT_THAT(log.run({"ft.search", "i", "@none:{a}"}), HasSubstr("total_results\r\n:0"));
  log.feature_level = 19;
  EXPECT_THAT(log.run({"ft.search", "i", "*"}), HasSubstr("search-omit-unindexable"));
}

TEST(SearchBelowLevel19, AVectorSetCountsAsAHash) {
  SessionDriver log(18);
  log.run({"vadd", "v", "VALUES", "1", "1", std::string(200, 'n')});
  log.run({"hset", "h", std::string(200, 'n'), std::string(28, 'v')});
  const auto usage = [&](const char* key) { return log.run({"memory", "usage", key}); };
  EXPECT_EQ(usage("v"), usage("h"));
  log.feature_level = 19;
  EXPECT_NE(usage("v"), usage("h"));
}

TEST_F(SearchMemory, SlotsLeaveAnIndexAsTheirKeysWould) {
  log_.set_ceiling(0);
  for (int i = 0; i < 600; ++i) {
    run("hset k" + std::to_string(i), {"w", "dogs running " + ids(2), "t", "all," + ids(1), "n",
                                       i % 50 == 0 ? "none" : std::to_string(i)});
  }
  Keyspace at_once = data().keyspace, singly = data().keyspace;
  std::vector<uint16_t> dropped;
  for (uint16_t slot = 0; slot < slots; slot += 2) {
    dropped.push_back(slot);
    data().keyspace.visit_slot(0, slot, 0, [&](const Record& record) {
      return singly.erase(0, KeyPlace(record.key()), 0);
    });
  }
  at_once.drop_slots(dropped);
  const auto content = [](const Keyspace& keys) {
    const search::Postings& postings = keys.indexes()[0]->postings;
    std::map<std::string, uint64_t> counts{{"bytes", keys.memory_bytes()},
                                           {"dictionary", keys.dictionary_bytes()},
                                           {"numbers", postings.with_number(2, 0, 600).end}};
    postings.dictionary().terms().visit(0, [&](const search::NamedNumber& term) {
      return counts[term.name.text()] = postings.lists().documents_with(term.number), true;
    });
    return counts;
  };
  EXPECT_EQ(content(at_once), content(singly));
}

TEST_F(SearchMemory, AScriptPaysForTheWorkBehindItsCommands) {
  const auto often = [&](const std::string& calls) {
    return run("eval", {"for i = 1, 200 do " + calls + " end return 1", "0"});
  };
  log_.set_ceiling(0);
  run("#8 script-steps-max 100000");
  run("hset d w", {ids(100)});
  EXPECT_EQ(often("redis.call('hincrby', 'd', 'unindexed', 1)"), ":1");
  EXPECT_THAT(often("redis.call('rename', 'd', 'f') redis.call('rename', 'f', 'd')"),
              HasSubstr("budget"));
  EXPECT_THAT(often("redis.call('ft.search', 'i', 'absent')"), HasSubstr("budget"));
  for (int i = 1; i <= 200; ++i) run("set " + std::to_string(i), {std::string(1'000, 'v')});
  EXPECT_EQ(often("redis.call('getrange', i, 0, 0)"), ":1");
  log_.apply_as_leader({"#" + std::to_string(number::tiering), "1"});
  EXPECT_THAT(often("redis.call('getrange', i, 0, 0)"), HasSubstr("budget"));
  EXPECT_EQ(often("redis.call('getrange', 1, 0, 0)"), ":1");
}

}  // namespace

}  // namespace coterie::state
