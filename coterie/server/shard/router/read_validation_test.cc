// The results of the fan-outs of a read, without any group.
#include "coterie/server/shard/router/read_validation.h"

#include <string_view>

#include <gtest/gtest.h>

namespace coterie::shard {
namespace {

class RoundsOfThreeGroups : public ::testing::Test {
 protected:
  using Validity = ReadValidation::Validity;

  // A letter for each group: its keys are unchanged, changed or locked. With `-` it must not be due.
  Validity play(std::string_view replies) {
    for (const auto& [group, part] : fanouts_.parts()) {
      const char reply = replies[group.value - 2];
      const bool is_due = part.stage == ReadValidation::Part::Stage::due;
      EXPECT_EQ(is_due, reply != '-') << replies;
      if (!is_due) continue;
      fanouts_.ask(group, {}, false);
      state::RoutedOutcome locked;
      locked.refusal = state::Refusal::locked;
      locked.holder = ++holder_;
      reply == 'l' ? fanouts_.take(group, locked)
                   : fanouts_.take(group, state::PartAnswer{.unchanged = reply == 'u'});
    }
    return fanouts_.end_fanout(false);
  }

 private:
  ReadValidation fanouts_{{{GroupId(2), {}}, {GroupId(3), {}}, {GroupId(4), {}}}, Moment::common};
  uint64_t holder_ = 0;
};

TEST_F(RoundsOfThreeGroups, SpareAGroupOnlyIfItAloneHasChanged) {
  EXPECT_EQ(play("cuc"), Validity::changed);
  EXPECT_EQ(play("ucu"), Validity::changed);
  EXPECT_EQ(play("u-u"), Validity::valid);
}

TEST_F(RoundsOfThreeGroups, AskAllAgainAfterALock) {
  EXPECT_EQ(play("ulu"), Validity::refused);
  EXPECT_EQ(play("-u-"), Validity::changed);
  EXPECT_EQ(play("uuu"), Validity::valid);
}

TEST_F(RoundsOfThreeGroups, GiveUpWhenAKeyPassesToAThirdWriter) {
  EXPECT_EQ(play("luu"), Validity::refused);
  EXPECT_EQ(play("l--"), Validity::refused);
  EXPECT_EQ(play("l--"), Validity::overtaken);
}

}  // namespace
}  // namespace coterie::shard
