// Which prefixes are proposed. tests/e2e/sharded/test_prefix_rules.py has the commands that show them.
#include "coterie/server/connection/statistics/prefix_finder.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"

namespace coterie::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class PrefixProposals : public ::testing::Test {
 protected:
  void send(const std::vector<std::string>& words) {
    const std::vector<std::string_view> views(words.begin(), words.end());
    now = now + pause;
    finder.note(*state::command_table().find(views), std::span(views).subspan(1), now);
  }
  void script(const std::string& first, const std::string& second, int times = 1) {
    for (int i = 0; i < times; ++i) send({"evalsha", "digest", "2", first, second});
  }
  std::vector<ProposedPrefix> proposals(const std::vector<std::string>& rules = {}) {
    return propose_prefixes(std::vector{finder.counts(now)}, rules);
  }
  std::vector<std::string> proposed(const std::vector<std::string>& rules = {}) {
    std::vector<std::string> prefixes;
    for (const ProposedPrefix& one : proposals(rules)) prefixes.push_back(one.prefix);
    return prefixes;
  }

  PrefixFinder finder;
  Instant now;
  Duration pause = milliseconds(100);
};

TEST_F(PrefixProposals, QueuesAreFoundAndTheBusiestComesFirst) {
  for (int job = 0; job < 60; ++job) {
    script("bull:send-mail:wait", "bull:send-mail:waiting-children");
    send({"eval", "", "3", "bull:send-mail:wait", "", fmt::format("bull:send-mail:{}", job)});
    send({"brpop", "queue.critical", "queue.low", "2"});
  }
  EXPECT_THAT(proposed(), ElementsAre("bull:send-mail:", "queue."));
  EXPECT_EQ(proposals().at(0).transactions, 120U);
  EXPECT_DOUBLE_EQ(proposals().at(0).share, 2.0 / 3);
}

TEST_F(PrefixProposals, KeysThatARuleWouldNotHelpAreLeftAlone) {
  for (int i = 0; i < 200; ++i) {
    script(fmt::format("account:{}", i), fmt::format("account:{}", i + 1'000));
    script("bull:{mail}:wait", "bull:{mail}:active");
    script("lock:a", "lock:a");
    script("jobs", "events");
    script("\x1b[2J:a", "\x1b[2J:b");
    send({"del", "cache:a", "cache:b"});
    send({"mset", "cache:a", "1", "cache:b", "2"});
  }
  script("rare:a", "rare:b", 49);
  EXPECT_THAT(proposed(), IsEmpty());
}

TEST_F(PrefixProposals, AShorterPrefixWinsOnlyIfItsOwnTransactionsMatter) {
  script("bull:mail:wait", "bull:mail:active", 600);
  script("bull:sms:wait", "bull:sms:active", 500);
  script("bull:sms:wait", "bull:mail:wait", 60);
  EXPECT_THAT(proposed(), ElementsAre("bull:mail:", "bull:sms:"));
  script("bull:sms:wait", "bull:mail:wait", 100);
  EXPECT_THAT(proposed(), ElementsAre("bull:"));
  EXPECT_EQ(proposals().at(0).transactions, 1'260U);
  EXPECT_THAT(proposed({"bull:mail:"}), ElementsAre("bull:sms:"));
  EXPECT_THAT(proposed({"bu"}), IsEmpty());
}

TEST_F(PrefixProposals, TheNodesAreAddedUp) {
  script("q:wait", "q:active", 30);
  const PrefixCounts one = finder.counts(now);
  EXPECT_THAT(propose_prefixes(std::vector{one}, {}), IsEmpty());
  EXPECT_EQ(propose_prefixes(std::vector{one, one}, {}).at(0).transactions, 60U);
}

TEST_F(PrefixProposals, AQueueStandsOutAmongManyUsersAtAHighRate) {
  pause = microseconds(10);
  for (int i = 0; i < 100'000; ++i) {
    script(fmt::format("user:{}:cart", i), fmt::format("user:{}:orders", i));
    if (i % 4 == 0) script("q:wait", "q:active");
  }
  EXPECT_LE(finder.counts(now).prefixes.size(), PrefixFinder::prefixes_max);
  EXPECT_THAT(proposed(), ElementsAre("q:"));
  EXPECT_NEAR(proposals().at(0).share, 0.2, 0.04);
}

TEST_F(PrefixProposals, AQueueThatIsNotUsedAnyMoreIsForgotten) {
  script("q:wait", "q:active", 400);
  now = now + seconds(3 * 3'600);
  EXPECT_THAT(proposed(), ElementsAre("q:"));
  now = now + seconds(3'600);
  EXPECT_THAT(proposed(), IsEmpty());
  now = now + seconds(365 * 86'400);
  EXPECT_EQ(finder.counts(now).transactions, 0U);
}

}  // namespace
}  // namespace coterie::server
