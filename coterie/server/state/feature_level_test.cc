// An entry of an older feature level has the effect and the reply that it had when it was the
// newest; what a level brings begins with its first entry.
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::state {
namespace {

class FeatureLevel : public testing::Test {
 protected:
  using Words = std::vector<std::string>;

  uint64_t seen(std::string_view key) {
    const Reply reply = log.state.read(*command_by_number(number::revisions), 0, {&key, 1});
    return static_cast<uint64_t>(std::stoll(std::string(reply.view().substr(5))));
  }
  std::string incr_if_unchanged(const std::string& key, uint64_t seen) {
    return log.run(words_of_exec({{"incr", "n"}}, {{0, key, seen}}));
  }
  void come_and_go(const std::string& key) {
    log.run({"set", key, "5"});
    log.run({"del", key});
  }

  SessionDriver log{1};
};

TEST_F(FeatureLevel, OneDoesNotKnowWhatCameAndWent) {
  EXPECT_EQ(seen("k"), 0u);
  come_and_go("k");
  EXPECT_EQ(incr_if_unchanged("k", 0), "*1\r\n:1\r\n");
  log.feature_level = 2;
  log.stamp(log.now_ms);
  EXPECT_EQ(incr_if_unchanged("k", 0), "*-1\r\n") << "seen before all: it may have come and gone";
  const uint64_t now = seen("k");
  EXPECT_EQ(incr_if_unchanged("k", now), "*1\r\n:2\r\n");
  come_and_go("k");
  EXPECT_EQ(incr_if_unchanged("k", now), "*-1\r\n");
}

TEST_F(FeatureLevel, StaysWhenAnEntryOfALowerOneFollows) {
  log.feature_level = 2;
  log.stamp(log.now_ms);
  const uint64_t before = seen("k");
  log.feature_level = 1;  // as a new leader's first entry behind a snapshot
  come_and_go("k");
  EXPECT_EQ(log.state.feature_level(), 2);
  EXPECT_EQ(incr_if_unchanged("k", before), "*-1\r\n");
}

TEST_F(FeatureLevel, OneAnswersWithItsOwnCursorsAndItsOwnRandomKey) {
  for (int i = 0; i < 100; ++i) log.run({"set", std::to_string(i), "v"});
  EXPECT_EQ(log.run({"scan", "0", "COUNT", "3"}),
            "*2\r\n$18\r\n144115188075855872\r\n*3\r\n$2\r\n14\r\n$2\r\n10\r\n$2\r\n18\r\n");
  EXPECT_EQ(log.run({"randomkey"}), log.run({"randomkey"}));
  log.feature_level = 2;
  const ReplyValue scanned = ReplyValue::parse(log.run({"scan", "0", "COUNT", "3"}));
  EXPECT_LT(std::stoull(scanned.elements.at(0).text), uint64_t{1} << 53);
  std::set<std::string> picked;
  for (int i = 0; i < 20; ++i) picked.insert(log.run({"randomkey"}));
  EXPECT_GT(picked.size(), 10u);
}

TEST_F(FeatureLevel, OneIsWrittenInSnapshotsThatOlderProgramsRead) {
  Random random(1);
  come_and_go("k");
  const std::string before = snapshot_of(log.state, random);
  EXPECT_EQ(before[5], 1) << "the version";
  EXPECT_EQ(load(before, random)->digest(), log.state.digest());
  log.feature_level = 2;
  come_and_go("k");
  const std::string after = snapshot_of(log.state, random);
  EXPECT_EQ(after[5], 2);
  const auto loaded = load(after, random);
  ASSERT_TRUE(loaded) << loaded.error().message;
  EXPECT_EQ(loaded->feature_level(), 2);
  EXPECT_EQ(loaded->digest(), log.state.digest());
}

// As versions answer that have no such command, until all nodes have one that does.
TEST_F(FeatureLevel, ACommandOfALaterOneIsRefused) {
  static constexpr CommandDefinition later = {.number = 9'999,
                                              .name = "later",
                                              .arity = 1,
                                              .flags = flag_readonly,
                                              .feature_level = 2,
                                              .run = [](Execution& x) { x.reply().integer(1); }};
  EXPECT_FALSE(is_known_at(later, 1));
  EXPECT_EQ(log.state.read(later, 0, {}).view(),
            "-ERR 'later' can be used when all nodes run this version\r\n");
  log.feature_level = 2;
  log.stamp(log.now_ms);
  EXPECT_TRUE(is_known_at(later, 2));
  EXPECT_EQ(log.state.read(later, 0, {}).view(), ":1\r\n");
}

}  // namespace
}  // namespace coterie::state
