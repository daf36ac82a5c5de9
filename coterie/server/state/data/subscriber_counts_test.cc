// The replicated counts of subscribers, as entries change them and PUBLISH reads them.
#include "coterie/server/state/data/subscriber_counts.h"

#include <map>
#include <string>

#include <gtest/gtest.h>

#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/text/glob.h"

namespace coterie::state {
namespace {

class Subscribers : public testing::Test, public LogDriver {
 protected:
  static std::string number(uint64_t value) { return ":" + std::to_string(value) + "\r\n"; }
  std::string publish(const std::string& channel) { return run(one, {"PUBLISH", channel, "m"}); }

  SessionId one = open(1), two = open(2);
};

TEST_F(Subscribers, OfAllNodesAreCountedWhereverPublishStands) {
  EXPECT_EQ(run(one, {"#17", "begin", "0", "2", "news", "2", "7", "news"}), number(one.value));
  run(two, {"#17", "begin", "0", "1", "news", "1", "4", "n*", "1", "8", "x*"});
  EXPECT_EQ(publish("news"), number(7));
  EXPECT_EQ(publish("none"), number(4));
  EXPECT_EQ(run(two, {"SPUBLISH", "news", "m"}), number(7));
  EXPECT_EQ(run(two, {"SPUBLISH", "none", "m"}), number(0));
  EXPECT_EQ(run(two, {"EVAL", "return redis.call('publish', 'news', 'm')", "0"}), number(7));
  EXPECT_EQ(run(two, {"FENCE", "lock", "1", "PUBLISH", "news", "m"}), number(7));
  run(two, {"#17", "change", "1", "0", "n*", "0", "3", "news"});
  EXPECT_EQ(publish("news"), number(5));
}

TEST_F(Subscribers, GoWithTheirSession) {
  const SessionId three = open(3), four = open(4);
  for (const SessionId session : {two, three, four}) run(session, {"#17", "begin", "0", "1", "c"});
  close(two);
  EXPECT_EQ(publish("c"), number(2));
  const SessionId next = open(3, 2);
  EXPECT_EQ(run(next, {"#17", "change", "0", "5", "c"}), number(0)) << "it has to begin";
  EXPECT_EQ(publish("c"), number(1));
  run(one, {"#18", std::to_string(four.value)});
  EXPECT_EQ(publish("c"), number(0));
  EXPECT_EQ(state.subscriber_counts().memory_bytes(), 0u);
}

TEST_F(Subscribers, AMalformedReportLeavesNoCounts) {
  for (const Words& report :
       {Words{"#17"}, Words{"#17", "change", "3", "1", "c"}, Words{"#17", "change", "0", "-1", "c"},
        Words{"#17", "change", "0"}}) {
    run(two, {"#17", "begin", "0", "1", "c"});
    EXPECT_EQ(run(two, report), number(0));
    EXPECT_EQ(publish("c"), number(0));
  }
}

TEST(SubscribersAtLevel4, AreNotCounted) {
  SessionDriver log(4);
  EXPECT_EQ(log.run({"#17", "begin", "0", "1", "c"}), "-ERR unknown command number 17\r\n");
  EXPECT_EQ(log.run({"PUBLISH", "c", "m"}), ":0\r\n");
}

TEST_F(Subscribers, SurviveASnapshotAndAreInTheDigest) {
  Words report{"#17", "begin", "1", "2", std::string(70'000, '?')};
  for (int i = 0; i < 9'000; ++i) report.insert(report.end(), {"0", "1", "c" + std::to_string(i)});
  run(one, {"#17", "begin"});
  State other = state;
  run(two, report);
  const State loaded = reloaded();
  EXPECT_EQ(loaded.subscriber_counts().memory_bytes(), state.subscriber_counts().memory_bytes());
  state = loaded;
  EXPECT_EQ(publish("c8999"), number(1));
  EXPECT_EQ(publish(std::string(70'000, 'x')), number(2));
  report[3] = "3";
  state = std::move(other);
  run(two, report);
  EXPECT_NE(loaded.digest(), state.digest());
}

TEST_F(Subscribers, AMatchThatCouldTakeTooLongIsRefused) {
  run(two, {"#17", "begin", "1", "1", "*" + std::string(100'000, 'a') + "b"});
  EXPECT_TRUE(publish(std::string(200'000, 'a')).starts_with("-ERR matching this channel"));
  EXPECT_TRUE(effects.published.empty());
  EXPECT_EQ(publish("a"), number(0));
}

TEST(SessionSubscribers, AreBounded) {
  SessionSubscribers counts;
  std::string name(SessionSubscribers::bytes_max / 8 - SessionSubscribers::overhead_bytes, 'c');
  for (name[0] = '0'; name[0] < '8'; ++name[0]) ASSERT_TRUE(counts.set({}, name, 1));
  EXPECT_FALSE(counts.set({}, "", 1));
  name[0] = '0';
  EXPECT_TRUE(counts.set({}, name, 2));
  EXPECT_TRUE(counts.set({}, name, 0));
  EXPECT_TRUE(counts.set({}, "", 1));
}

TEST(SubscriberCounts, FindThePatternsThatTryingAllWouldFind) {
  Random random(7);
  const auto draw = [&](std::string_view letters) {
    std::string text(random.below(4) == 0 ? 30 : 0, 'a');
    for (uint64_t size = random.below(5); size > 0; --size)
      text += letters[random.below(letters.size())];
    return text;
  };
  SubscriberCounts counts;
  counts.begin(SessionId(1));
  std::map<std::string, uint32_t> patterns;
  for (int round = 0; round < 1'000; ++round) {
    const std::string changed = draw("aab*?[]\\"), channel = draw("aab*");
    patterns[changed] = static_cast<uint32_t>(random.below(3));
    counts.set(SessionId(1), Subscription::pattern, changed, patterns[changed]);
    uint64_t expected = 0;
    for (const auto& [pattern, clients] : patterns)
      expected += glob_matches(pattern, channel) ? clients : 0;
    ASSERT_EQ(counts.receivers(Subscription::channel, channel)->count, expected) << channel;
  }
}

}  // namespace
}  // namespace coterie::state
