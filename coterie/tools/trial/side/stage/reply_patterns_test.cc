#include "coterie/tools/trial/side/stage/reply_patterns.h"

#include <gtest/gtest.h>

namespace coterie::trial {
namespace {

TEST(ReplyPatterns, MatchWholeReplies) {
  ReplyPatterns patterns;
  for (const char* one : {"[12, x]", "[*]", "[<12..13>, *", "nil | *x]", "[* && !*y*"})
    EXPECT_TRUE(patterns.matches(one, "[12, x]")) << one;
  for (const char* one : {"", "[12", "[<1..11>*", "[<13..20>*", "nil | x", "[* && !*x*"})
    EXPECT_FALSE(patterns.matches(one, "[12, x]")) << one;
}

TEST(ReplyPatterns, RememberWordsAndRepeatTexts) {
  ReplyPatterns patterns;
  ASSERT_TRUE(patterns.matches("id=<a> *", "id=17 name=me"));
  EXPECT_EQ(patterns.filled("^a <k^# *3>^b <a>"), "17 k0 k1 k2 ^b <a>");
}

}  // namespace
}  // namespace coterie::trial
