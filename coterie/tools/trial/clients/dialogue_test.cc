#include "coterie/tools/trial/clients/dialogue.h"

#include <set>

#include <gmock/gmock.h>

namespace coterie::trial {
namespace {

TEST(Dialogues, AreReadWithTheirFlagsAndQuotedWords) {
  const auto all =
      read_dialogues("\n# first (calm)\nB& ECHO \"a b\" => \"a b\"\nB-\n# second (data)\n");
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(all[0].name, "first");
  EXPECT_TRUE(all[0].needs_calm && !all[0].keeps_data && all[1].keeps_data);
  ASSERT_EQ(all[0].steps.size(), 2u);
  EXPECT_EQ(all[0].steps[0].connection, 1u);
  EXPECT_EQ(all[0].steps[0].kind, DialogueStep::Kind::goes_on);
  EXPECT_THAT(all[0].steps[0].words, testing::ElementsAre("ECHO", "a b"));
  EXPECT_EQ(all[0].steps[0].pattern, "\"a b\"");
  EXPECT_EQ(all[0].steps[1].kind, DialogueStep::Kind::leaves);
}

TEST(Dialogues, PatternsMatchWholeReplies) {
  for (const char* pattern : {"[1, 2]", "*", "[1*", "*2]", "[*,*]", "nil | [1, 2]"})
    EXPECT_TRUE(matches_pattern(pattern, "[1, 2]")) << pattern;
  for (const char* pattern : {"", "[1", "1*", "*2", "[1, 2*2]", "*2*1*", "nil | 1"})
    EXPECT_FALSE(matches_pattern(pattern, "[1, 2]")) << pattern;
}

TEST(Dialogues, EachHasItsOwnNameAndExpectsSomethingOfEveryStep) {
  std::set<std::string_view> names;
  for (const Dialogue& one : all_dialogues()) {
    EXPECT_TRUE(names.insert(one.name).second) << one.name;
    for (const DialogueStep& step : one.steps)
      EXPECT_EQ(step.pattern.empty(), step.kind == DialogueStep::Kind::leaves) << one.name;
  }
}

}  // namespace
}  // namespace coterie::trial
