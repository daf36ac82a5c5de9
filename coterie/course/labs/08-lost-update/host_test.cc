// Servers that count views, each in its way.
#include "coterie/course/labs/08-lost-update/host.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/08-lost-update/calls.h"
#include "coterie/course/labs/08-lost-update/contest.h"
#include "coterie/course/labs/08-lost-update/leaders.h"
#include "coterie/course/labs/08-lost-update/story.h"
#include "coterie/course/labs/08-lost-update/views.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::lost {

namespace {

TEST(Views, AtTheSameMomentAreOneForWhoeverReadsAndWrites) {
  EXPECT_EQ(count_at_once(100, Way::read_write), 1u);
  EXPECT_EQ(count_at_once(100, Way::compare_and_set), 100u);
  EXPECT_EQ(count_at_once(100, Way::watched), 100u);
  EXPECT_EQ(count_at_once(100, Way::increment), 100u);
  EXPECT_EQ(count_at_once(100, Way::numbered), 100u);
}

// The dead time of a Geiger counter: at one view a round trip half of them are lost.
TEST(Views, AreLostAsTheoryHasIt) {
  const Site site{.way = Way::read_write};
  const Expected half = expect_loss(site, 20'000);
  EXPECT_DOUBLE_EQ(half.lost, 0.5);
  EXPECT_NEAR(lost_share(site, 20'000, 7), 0.5, 4 * half.standard_error);
}

TEST(Views, ALockOfItsOwnHelpsOneServerOnly) {
  Site site{.servers = 1, .way = Way::read_write, .locked = true};
  site.rate = 500;  // half of the time somebody waits for the lock
  const Tally alone = count_views(site, 1'000, 1'000'000, 7);
  EXPECT_EQ(alone.counted, alone.views);
  site.servers = 2;
  const Tally both = count_views(site, 1'000, 1'000'000, 7);
  EXPECT_LT(both.counted, both.views * 9 / 10);
}

// One key takes about three changes in two round trips, however many servers try.
TEST(Contest, AKeyTakesWhatTheoryAllows) {
  Site site{.way = Way::compare_and_set};
  const Contest contest;
  EXPECT_NEAR(contest.changes(50, 2), 1.5, 0.1);
  for (const uint64_t servers : {150, 500}) {
    site.servers = servers;
    const Tally tally = count_views(site, 1'000, 5, servers);
    EXPECT_NEAR(static_cast<double>(tally.counted) / static_cast<double>(tally.views),
                contest.counted(site, 1'000, 5), 0.04)
        << servers;
  }
}

TEST(Calls, AreCountedByWhatIsDoneAboutSilence) {
  const Calls give_up = call_store(0.2, OnSilence::give_up, 2'000, 7);
  EXPECT_LT(give_up.counted, 2'000u);
  EXPECT_NEAR(give_up.failed.share(), 0.36, 0.05);
  EXPECT_NEAR(give_up.done_after_all.share(), 0.8 / 1.8, 0.08);
  const Calls again = call_store(0.2, OnSilence::ask_again, 2'000, 7);
  EXPECT_NEAR(again.per_view.mean(), 1.25, 0.06);
  EXPECT_EQ(again.failed.hits, 0u);
  EXPECT_EQ(call_store(0.2, OnSilence::numbered, 2'000, 7).counted, 2'000u);
}

TEST(Leaders, ANumberOutlivesTheOneWhoCounted) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    const AskedTwice numbered = ask_two_leaders(true, seed), plain = ask_two_leaders(false, seed);
    EXPECT_EQ(numbered.counted, 1);
    EXPECT_EQ(plain.counted, 2);
    EXPECT_EQ(numbered.old_leader, 1u);
    EXPECT_GT(numbered.new_leader, 1u);
    EXPECT_LT(numbered.first_ms, numbered.second_ms);
  }
}

TEST(Story, TellsOfALossADoubleAndACure) {
  const lab::Story told = tell_views(true);
  ASSERT_EQ(told.events.size(), 3u);
  EXPECT_EQ(told.events[2].text, "asked twice, known: counted once");
  EXPECT_EQ(told.run.messages.size(), 16u);
  EXPECT_EQ(tell_views(false).events[2].text, "counted twice again");
}

}  // namespace

}  // namespace coterie::labs::lost
