// The verdicts on the rounds of a read, without any group.
#include "coterie/server/shard/router/read_rounds.h"

#include <string_view>

#include <gtest/gtest.h>

namespace coterie::shard {
namespace {

class RoundsOfThreeGroups : public ::testing::Test {
 protected:
  using Verdict = ReadRounds::Verdict;

  // A letter for each group: its keys are unchanged, changed or locked. With `-` it must not be due.
  Verdict play(std::string_view replies) {
    for (const auto& [group, part] : rounds_.parts()) {
      const char reply = replies[group.value - 2];
      const bool is_due = part.stage == ReadRounds::Part::Stage::due;
      EXPECT_EQ(is_due, reply != '-') << replies;
      if (!is_due) continue;
      rounds_.ask(group, {}, false);
      state::RoutedOutcome locked;
      locked.refusal = state::Refusal::locked;
      locked.holder = ++holder_;
      reply == 'l' ? rounds_.take(group, locked)
                   : rounds_.take(group, state::PartAnswer{.unchanged = reply == 'u'});
    }
    return rounds_.end_round(false);
  }

 private:
  ReadRounds rounds_{{{GroupId(2), {}}, {GroupId(3), {}}, {GroupId(4), {}}}, Moment::common};
  uint64_t holder_ = 0;
};

TEST_F(RoundsOfThreeGroups, SpareAGroupOnlyIfItAloneHasChanged) {
  EXPECT_EQ(play("cuc"), Verdict::changed);
  EXPECT_EQ(play("ucu"), Verdict::changed);
  EXPECT_EQ(play("u-u"), Verdict::valid);
}

TEST_F(RoundsOfThreeGroups, AskAllAgainAfterALock) {
  EXPECT_EQ(play("ulu"), Verdict::refused);
  EXPECT_EQ(play("-u-"), Verdict::changed);
  EXPECT_EQ(play("uuu"), Verdict::valid);
}

TEST_F(RoundsOfThreeGroups, GiveUpWhenAKeyPassesToAThirdWriter) {
  EXPECT_EQ(play("luu"), Verdict::refused);
  EXPECT_EQ(play("l--"), Verdict::refused);
  EXPECT_EQ(play("l--"), Verdict::overtaken);
}

}  // namespace
}  // namespace coterie::shard
