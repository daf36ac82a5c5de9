// Memory quotas: what they count, and what they refuse.
#include "coterie/server/state/data/quotas.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/server/state/snapshot/partial_digest.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/random_log.h"

namespace coterie::state {
namespace {

const std::string quota_ok = "+OK\r\n";

class MemoryQuotas : public ::testing::Test {
 protected:
  using Words = LogDriver::Words;

  std::string run(const Words& words, uint8_t db = 0) { return log.run(words, db); }
  std::string set_quota(Words words) {
    words.insert(words.begin(), {"#15", "setquota"});
    return run(words);
  }
  // The quota `t` is then exceeded by the key t:full.
  void fill() {
    ASSERT_EQ(set_quota({"t", "1000", "PREFIX", "t:"}), quota_ok);
    ASSERT_EQ(run({"SET", "t:full", std::string(1'000, 'x')}), quota_ok);
  }
  ::testing::AssertionResult is_refused(const Words& words, uint8_t db = 0) {
    const uint64_t before = log.state.data().keyspace.digest();
    const std::string reply = run(words, db);
    if (reply.starts_with("-OOM ") && reply.find("quota 't'") != reply.npos &&
        log.state.data().keyspace.digest() == before)
      return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << words[0] << " is answered " << reply;
  }
  uint64_t used() const { return used_bytes(log.state.data(), log.state.data().quotas->all.at(0)); }

  SessionDriver log;
};

TEST_F(MemoryQuotas, RefuseToMakeASketchDenseFromLevel11On) {
  log = SessionDriver(10);
  for (const char* key : {"t:early", "t:late"}) run({"PFADD", key, "a"});
  fill();
  EXPECT_EQ(run({"PFDEBUG", "TODENSE", "t:early"}), ":1\r\n");
  log.feature_level = 11;
  for (const char* verb : {"TODENSE", "GETREG"})
    EXPECT_TRUE(is_refused({"PFDEBUG", verb, "t:late"}));
}

TEST_F(MemoryQuotas, RefuseEveryWayInAndNothingElse) {
  run({"RPUSH", "t:list", "a", "b"});
  run({"RPUSH", "list", "1", "2"});
  run({"SADD", "set", "m"});
  run({"GEOADD", "places", "1", "1", "m"});
  const std::string payload = log.reply_to({"DUMP", "set"}).text;
  fill();
  for (const Words& words : std::vector<Words>{
           {"SET", "t:k", "v"},
           {"MSET", "other", "v", "t:k", "v"},
           {"XGROUP", "CREATE", "t:k", "g", "$", "MKSTREAM"},
           {"RENAME", "list", "t:k"},
           {"RENAMENX", "list", "t:k"},
           {"COPY", "list", "t:k", "DB", "1"},
           {"SMOVE", "set", "t:k", "m"},
           {"BLMOVE", "list", "t:k", "LEFT", "LEFT", "0"},
           {"SUNIONSTORE", "t:k", "set"},
           {"SORT", "list", "STORE", "other", "STORE", "t:k"},
           {"GEORADIUS", "places", "1", "1", "1", "km", "STORE", "other", "STORE", "t:k"},
           {"RESTORE", "t:k", "0", payload},
           {"FENCE", "r", "1", "SET", "t:k", "v"},
           {"EVAL", "return redis.call('SET', 't:k', 'v')", "0"}})
    EXPECT_TRUE(is_refused(words));
  for (const Words& words : std::vector<Words>{{"SET", "t", "v"},
                                               {"GET", "t:full"},
                                               {"SORT", "t:list", "ALPHA"},
                                               {"LMOVE", "t:list", "out", "LEFT", "LEFT"},
                                               {"COPY", "t:list", "copy"},
                                               {"RENAME", "t:list", "t:other"},
                                               {"MOVE", "t:other", "1"},
                                               {"DEL", "t:full"},
                                               {"SET", "t:k", "v"}})
    EXPECT_FALSE(run(words).starts_with('-')) << words[0];
}

TEST_F(MemoryQuotas, OfADatabaseStayWithItsNumber) {
  ASSERT_EQ(set_quota({"t", "1000", "DB", "1"}), quota_ok);
  run({"SET", "large", std::string(2'000, 'x')});
  EXPECT_TRUE(is_refused({"SWAPDB", "0", "1"}));
  EXPECT_EQ(run({"COPY", "large", "a", "DB", "1"}), ":1\r\n");
  EXPECT_TRUE(is_refused({"COPY", "large", "b", "DB", "1"}));
  EXPECT_TRUE(is_refused({"MOVE", "large", "1"}));
  EXPECT_EQ(run({"COPY", "a", "b", "DB", "2"}, 1), ":1\r\n");
  EXPECT_EQ(run({"SWAPDB", "1", "3"}), quota_ok);
  EXPECT_EQ(used(), 0u);
}

TEST_F(MemoryQuotas, LetNoCommandGoFarBeyond) {
  const std::string large(100'000, 'x');
  run({"SET", "large", large});
  ASSERT_EQ(set_quota({"t", "1000", "PREFIX", "t:"}), quota_ok);
  EXPECT_TRUE(is_refused({"SET", "t:k", large}));
  EXPECT_TRUE(is_refused({"SETRANGE", "t:k", "100000", "x"}));
  EXPECT_TRUE(is_refused({"COPY", "large", "t:k"}));
  EXPECT_TRUE(is_refused({"RENAME", "large", "t:k"}));
}

TEST_F(MemoryQuotas, LetATransactionOrScriptFinishWithinTheAllowance) {
  ASSERT_EQ(set_quota({"t", "1000", "PREFIX", "t:"}), quota_ok);
  const std::string value(40'000, 'x');
  const std::string script = "for i = 1, ARGV[1] do redis.call('SET', 't:' .. i, ARGV[2]) end";
  EXPECT_TRUE(is_refused({"EVAL", script, "0", "3", value}));
  EXPECT_EQ(used(), 0u);
  std::vector<Words> sets = {{"SET", "t:1", value}, {"SET", "t:2", value}, {"SET", "t:3", value}};
  EXPECT_TRUE(log.exec(sets).starts_with("*3\r\n+OK\r\n+OK\r\n-OOM "));
  EXPECT_TRUE(log.exec({{"SET", "other", "v"}, {"INCR", "t:n"}}).starts_with("-EXECABORT"));
  EXPECT_EQ(run({"EXISTS", "other"}), ":0\r\n");
  run({"FLUSHALL"});
  sets.insert(sets.begin(), Words{"ONERROR", "ROLLBACK"});
  EXPECT_TRUE(log.exec(sets).starts_with("-EXECABORT"));
  EXPECT_EQ(used(), 0u);
  EXPECT_FALSE(run({"EVAL", script, "0", "2", value}).starts_with('-'));
}

TEST_F(MemoryQuotas, LeaveTheElementWhereItIsIfAWaiterHasNoRoom) {
  ASSERT_EQ(run({"BLMOVE", "jobs", "t:mine", "LEFT", "LEFT", "0"}), "");
  const uint64_t waiting = log.last(log.session);
  fill();
  run({"RPUSH", "jobs", "j"});
  EXPECT_TRUE(log.reply_of(log.session, waiting).starts_with("-OOM "));
  EXPECT_EQ(run({"LLEN", "jobs"}), ":1\r\n");
}

TEST_F(MemoryQuotas, DoNotUseUpANumberOfOnce) {
  fill();
  EXPECT_TRUE(is_refused({"ONCE", "c", "1", "FENCE", "r", "1", "INCR", "t:n"}));
  run({"DEL", "t:full"});
  EXPECT_EQ(run({"ONCE", "c", "1", "FENCE", "r", "1", "INCR", "t:n"}), ":1\r\n");
}

TEST_F(MemoryQuotas, CountTheKeysOfOneSlotInSteps) {
  Words mset = {"MSET"};
  for (int i = 0; i < 1'000; ++i) mset.insert(mset.end(), {fmt::format("{{t}}:{}", i), "v"});
  run(mset);
  const uint64_t all = log.state.memory_bytes();
  ASSERT_EQ(set_quota({"t", "1gb", "PREFIX", "{t}", "STEP", "100"}), quota_ok);
  int steps = 1;
  for (uint64_t before = 0; log.state.next_deadline_ms() <= log.now_ms && steps < 100; ++steps) {
    EXPECT_LT(used() - std::exchange(before, used()), all / 5);
    log.stamp(log.now_ms);
  }
  EXPECT_LE(steps, 11);
  EXPECT_EQ(used(), all);
}

TEST_F(MemoryQuotas, AreRefusedWhenMalformedOrTooMany) {
  ASSERT_EQ(set_quota({"t", "1000", "PREFIX", "t:"}), quota_ok);
  const auto all = log.state.data().quotas;
  for (const Words& words : std::vector<Words>{{"t", "1000"},
                                               {"t", "0", "DB", "1"},
                                               {"t", "much", "DB", "1"},
                                               {"t", "1", "DB", "16"},
                                               {"t", "1", "DB"},
                                               {"t", "1", "DB", "1", "STEP", "0"},
                                               {"t", "1", "PREFIX", "a", "PREFIX", "b"},
                                               {"t", "1", "PREFIX", "t:*"},
                                               {"t", "1", "PREFIX", std::string(257, 'p')},
                                               {"t\r\n", "1", "DB", "1"},
                                               {"same", "1", "PREFIX", "t:"}})
    EXPECT_TRUE(set_quota(words).starts_with("-ERR ")) << words.back();
  EXPECT_EQ(log.state.data().quotas, all);
  StateData data;
  data.quotas = std::make_shared<const Quotas>(Quotas{std::vector<Quota>(Quotas::count_max)});
  const std::string_view one_more[] = {"t", "1", "DB", "1"};
  EXPECT_FALSE(state::set_quota(data, one_more));
}

TEST_F(MemoryQuotas, AreInTheDigestsThatReplicasCompare) {
  run({"SET", "t:k", "v"});
  fill();
  StateData wrong = log.state.data();
  auto meter = std::make_shared<PrefixMeter>(*wrong.keyspace.meter());
  meter->change(0, key_slot("t:k"), "t:k", {1, 1});
  wrong.keyspace.set_meter(meter);
  const unsigned part[] = {0};
  EXPECT_NE(State(wrong).digest(), log.state.digest());
  EXPECT_NE(PartialDigest(State(wrong), part).step(1 << 20),
            PartialDigest(log.state, part).step(1 << 20));
}

TEST(MemoryQuotasAtLevel5, AreUnknown) {
  SessionDriver log(5);
  EXPECT_EQ(log.run({"#15", "setquota", "t", "1", "DB", "0"}),
            "-ERR unknown command number 15\r\n");
}

uint64_t recounted_bytes(const Keyspace& keyspace, const Quota& quota) {
  uint64_t bytes = 0;
  for (uint8_t db = 0; db < databases; ++db) {
    for (uint64_t rank = 0; const Record* record = keyspace.at_rank(db, rank); ++rank)
      bytes += quota.covers(db, record->key()) ? Keyspace::footprint_of(*record).heap : 0;
  }
  return bytes;
}

// Sets or deletes a quota on a prefix of some key.
void change_some_quota(State& state, Random& random) {
  StateData data = state.data();
  const std::string name = std::to_string(random.below(6)), db = std::to_string(random.below(2));
  const std::string step = std::to_string(1 + random.below(3));
  const Record* record = data.keyspace.at_rank(0, random.below(data.keyspace.records(0) + 1));
  std::vector<std::string_view> words = {name, random.chance(0.2) ? "500" : "1gb", "STEP", step};
  if (record != nullptr)
    words.insert(words.end(), {"PREFIX", record->key().substr(0, 1 + random.below(4))});
  if (random.chance(0.3)) words.insert(words.end(), {"DB", db});
  if (random.chance(0.2) || !set_quota(data, words)) delete_quota(data, name);
  state = State(std::move(data));
}

TEST(MemoryQuotaCounters, EqualARecountAfterRandomEntriesAndSnapshots) {
  uint64_t compared = 0, loaded_while_counting = 0;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    RandomLog log(seed);
    State state;
    for (int i = 0; i < 1'200; ++i) {
      ApplyEffects effects;
      state.apply(log.next(state), effects);
      if (state.feature_level() < 6) continue;
      if (log.random().chance(0.1)) change_some_quota(state, log.random());
      if (log.random().chance(0.03)) {
        const uint64_t digest = state.digest();
        state = load(snapshot_of(state, log.random()), log.random()).value();
        ASSERT_EQ(state.digest(), digest) << "seed " << seed;
        loaded_while_counting += is_counting(state.data().keyspace) ? 1 : 0;
      }
      const StateData& data = state.data();
      if (data.quotas == nullptr) continue;
      for (const Quota& quota : data.quotas->all) {
        const uint64_t bytes = recounted_bytes(data.keyspace, quota);
        ASSERT_LE(used_bytes(data, quota), bytes) << "seed " << seed;
        if (!is_counted(data.keyspace, quota)) continue;
        ASSERT_EQ(used_bytes(data, quota), bytes) << "seed " << seed;
        compared += bytes > 0 ? 1 : 0;
      }
    }
  }
  EXPECT_GT(compared, 1'000u);
  EXPECT_GT(loaded_while_counting, 5u);
}

}  // namespace
}  // namespace coterie::state
