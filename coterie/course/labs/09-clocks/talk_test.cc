// The clocks' orders of all pairs of events, against happened-before.
#include "coterie/course/labs/09-clocks/talk.h"

#include <gtest/gtest.h>

namespace coterie::labs::order {

namespace {

Talk talk(Duration skew) { return {.skew = skew, .way = milliseconds(35)}; }

TEST(Clocks, KeepWhatTheirPapersPromise) {
  Opinions sum;
  for (uint64_t seed = 1; seed <= 20; ++seed) sum.add(ask_clocks(talk(seconds(5)), seed));
  EXPECT_GT(sum.wall.reversed, 0u);
  EXPECT_EQ(sum.lamport.reversed, 0u);
  EXPECT_EQ(sum.hybrid.reversed, 0u);
  EXPECT_EQ(sum.vector.reversed + sum.vector.invented + sum.not_itself, 0u);
  EXPECT_GT(sum.lamport.invented, 0u);
  EXPECT_GT(sum.concurrent, sum.lamport.invented);  // equal times are no order
}

TEST(Clocks, WithoutMessagesOnlyANodesOwnEventsHaveAnOrder) {
  Talk silent = talk({});
  silent.messages = 0;
  const Opinions opinions = ask_clocks(silent, 1);
  EXPECT_EQ(opinions.pairs, 60u * 59 / 2);
  EXPECT_EQ(opinions.concurrent, 3u * 20 * 20);
  EXPECT_EQ(opinions.lamport.invented, 3u * 20 * 19);
}

TEST(Clocks, MistakesAreSeen) {
  Talk by_wall = talk(seconds(5));
  by_wall.wall_only = true;
  EXPECT_GT(ask_clocks(by_wall, 1).hybrid.reversed, 0u);
  Talk compared = talk(seconds(5));
  compared.course_compare = true;
  EXPECT_GE(ask_clocks(compared, 1).not_itself, 60u);
}

}  // namespace

}  // namespace coterie::labs::order
