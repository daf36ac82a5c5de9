// An increment and any snapshot that it reaches back to give the whole state.
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/snapshot/saved_blocks.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/random_log.h"

namespace coterie::state {
namespace {

class Increments : public ::testing::Test {
 protected:
  Increments() {
    log_.acknowledge_all = true;
    for (int i = 0; i < 1'000; ++i) run({"set", std::to_string(i), std::string(300, 'v')});
    run({"rpush", "list", "a"});
    save(log_.state);
  }

  std::string run(const LogDriver::Words& words) { return log_.run(session_, words); }
  // Returns the new part.
  std::string save(State& state) {
    ChangedKeys changes = state.take_changes(true);
    SnapshotSource source(state);
    source.cut_into_blocks(blocks_);
    changes.since() && state.has(Feature::baseline) ? source.keep_to(std::move(changes))
                                                    : parts_.clear();
    std::string part;
    while (const auto piece = source.next(1 + random_.below(3'000))) {
      part += piece->view();
      source.release_sent_keys();
    }
    blocks_.values = source.take_blocks().values;
    parts_.insert(0, part);
    return part;
  }
  std::string outcome(const std::string& parts, const State& expected) {
    const Result<State> loaded = load(parts, random_);
    if (!loaded) return loaded.error().message;
    return loaded->digest() == expected.digest() ? "equal" : "different";
  }
  std::string saved_and_loaded() { return save(log_.state), outcome(parts_, log_.state); }

  Random random_{1};
  LogDriver log_;
  SessionId session_ = log_.open(1);
  std::string parts_;
  SavedBlocks blocks_{64};
};

TEST_F(Increments, HoldLittleMoreThanWhatHasChanged) {
  run({"del", "absent"});
  const size_t whole = parts_.size(), without_keys = save(log_.state).size();
  EXPECT_LT(without_keys, whole / 10);
  for (int i = 0; i < 10; ++i) run({"set", std::to_string(i), std::string(300, 'w')});
  EXPECT_LT(save(log_.state).size(), without_keys + whole / 50);
  EXPECT_EQ(outcome(parts_, log_.state), "equal");
}

TEST_F(Increments, MissNoKindOfChange) {
  for (const LogDriver::Words& words : std::vector<LogDriver::Words>{{"del", "1"},
                                                                     {"lset", "list", "0", "b"},
                                                                     {"expire", "2", "100"},
                                                                     {"rename", "3", "new"},
                                                                     {"move", "4", "1"},
                                                                     {"setrange", "5", "0", "w"},
                                                                     {"del", "new"},
                                                                     {"swapdb", "0", "1"},
                                                                     {"flushdb"}}) {
    ASSERT_NE(run(words)[0], '-');
    ASSERT_EQ(saved_and_loaded(), "equal") << words[0];
  }
}

TEST_F(Increments, FitOnAnySnapshotThatTheyReachBackTo) {
  const std::string too_old = parts_;
  run({"del", "1"});
  save(log_.state);
  run({"mset", "2", "between", "passing", "1"});
  const std::string between = snapshot_of(log_.state, random_);
  run({"del", "passing", "3"});
  const std::string increment = save(log_.state);
  EXPECT_EQ(outcome(increment + between, log_.state), "equal");
  EXPECT_THAT(outcome(increment + too_old, log_.state), ::testing::HasSubstr("wrong base"));
  EXPECT_THAT(outcome(increment, log_.state), ::testing::HasSubstr("ends too early"));
}

TEST_F(Increments, DoNotFitOnTheSnapshotOfAnotherHistory) {
  const State before = log_.state;
  log_.state.take_changes(false);
  run({"del", "1"});
  StateData other = before.data();
  other.applied = log_.state.applied();
  save(log_.state);
  run({"del", "2"});
  EXPECT_THAT(outcome(save(log_.state) + snapshot_of(State(other), random_), log_.state),
              ::testing::HasSubstr("do not add up"));
}

TEST_F(Increments, TheShareOfUnchangedBytesWeighsLargeValues) {
  run({"set", "large", std::string(400'000, 'v')});
  save(log_.state);
  run({"append", "large", "!"});
  EXPECT_NEAR(log_.state.take_changes(false).unchanged_share(), 0.5, 0.1);
}

TEST_F(Increments, HoldOnlyTheChangedBlocksOfLargeValues) {
  blocks_.block_bytes = 512;
  const auto write = [&](uint64_t number) {
    const std::string name = std::to_string(number), text = std::to_string(random_.next()) + name;
    run({"rpush", "list", text});
    run({"hset", "hash", name, text});
    run({"hsetex", "timed", "EX", "1000", "FIELDS", "1", name, text});
    run({"sadd", "set", text});
    run({"zadd", "scores", std::to_string(random_.below(9'000)), name});
    run({"xadd", "stream", "*", name, text});
  };
  for (uint64_t number = 0; number < 3'000; ++number) write(number);
  const size_t with_all = save(log_.state).size();
  run({"del", "absent"});
  const size_t without_keys = save(log_.state).size();
  for (int round = 0; round < 4; ++round) {
    write(random_.below(6'000));
    run({"lpop", "list", "7"});
    run({"lset", "list", std::to_string(random_.below(2'000)), std::string(70'000, 'l')});
    EXPECT_LT(save(log_.state).size(), without_keys + 70'000 + with_all / 20);
    ASSERT_EQ(outcome(parts_, log_.state), "equal");
    run({"set", "between", "them"});
    ASSERT_EQ(saved_and_loaded(), "equal");
  }
}

TEST_F(Increments, ThatReferToBlocksFitOnlyOnTheirBase) {
  for (int i = 0; i < 500; ++i) run({"rpush", "list", std::to_string(i)});
  save(log_.state);
  run({"lpop", "list"});
  const std::string between = snapshot_of(log_.state, random_);
  run({"rpop", "list"});
  const std::string increment = save(log_.state);
  EXPECT_THAT(outcome(increment + between, log_.state), ::testing::HasSubstr("wrong base"));
  SnapshotLoader follower(SnapshotLoader::Keep::header_only);
  ASSERT_TRUE(follower.feed(increment));
  EXPECT_FALSE(follower.awaited_base());
}

// As on a follower that has put a leader's increment on its own snapshot, and then makes increments itself.
TEST_F(Increments, ThatReferToBlocksLoadAboveAnIncrementOnALaterBase) {
  run({"del", "1"});
  const std::string own = snapshot_of(log_.state, random_);
  run({"del", "2"});
  const std::string received = save(log_.state);
  parts_ = received + own;
  for (int i = 0; i < 500; ++i) run({"rpush", "list", std::to_string(i)});
  save(log_.state);
  run({"rpop", "list"});
  EXPECT_EQ(saved_and_loaded(), "equal");
  EXPECT_TRUE(SnapshotLoader(SnapshotLoader::Keep::header_only).feed(parts_));
}

TEST_F(Increments, OfALargeValueFollowItsEveryChange) {
  for (int round = 0; round < 200; ++round) {
    const std::string number = std::to_string(random_.below(300));
    const std::vector<LogDriver::Words> changes{{"lpop", "list", "30"},
                                                {"rpop", "list"},
                                                {"lmove", "list", "list", "right", "left"},
                                                {"lset", "list", number, ""},
                                                {"lrem", "list", "0", number},
                                                {"copy", "list", "other", "replace"},
                                                {"rename", "other", "list"},
                                                {"ltrim", "list", "0", "400"},
                                                {"del", "1"}};
    run(changes[random_.below(changes.size())]);
    for (int i = 0; i < 60 && round % 3 == 0; ++i)
      run({i % 2 == 0 ? "rpush" : "lpush", "list", std::to_string(random_.below(300))});
    if (round % 20 == 19) log_.state.take_changes(false);
    ASSERT_EQ(saved_and_loaded(), "equal") << round;
  }
}

TEST_F(Increments, RandomLogsComeBackWhole) {
  uint64_t increments = 0;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    RandomLog entries(seed);
    State state;
    for (uint32_t i = 1; i <= 1'000; ++i) {
      ApplyEffects effects;
      state.apply(entries.next(state), effects);
      if (i % 40 == 0) state.take_changes(false);
      if (!random_.chance(0.3)) continue;
      if (save(state) != parts_) ++increments;
      ASSERT_EQ(outcome(parts_, state), "equal") << seed << " " << i;
    }
  }
  EXPECT_GT(increments, 500u);
}

}  // namespace
}  // namespace coterie::state
