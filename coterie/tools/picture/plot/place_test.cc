// Labels are placed without overlap, and lines are clipped at the edge of the plot.
#include <algorithm>
#include <cmath>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/random.h"
#include "coterie/tools/picture/plot/geometry.h"
#include "coterie/tools/picture/plot/text_width.h"

namespace coterie::picture {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

RC_GTEST_PROP(Spread, LabelsStayInOrderAndApart, (uint64_t seed)) {
  Random random(seed);
  std::vector<Label> labels(random.between(1, 12));
  for (Label& label : labels) label = {random.unit() * 200, 10 + random.unit() * 10};
  std::ranges::sort(labels, {}, &Label::wanted);
  const std::vector<double> middles = spread(labels, 0, 250);
  RC_ASSERT(middles.size() == labels.size());
  double end = 0;
  for (size_t i = 0; i < labels.size(); ++i) {
    RC_ASSERT(middles[i] - labels[i].height / 2 >= end - 1e-6);
    end = middles[i] + labels[i].height / 2;
  }
  RC_ASSERT(end <= 250 + 1e-6);
}

TEST(Spread, MovesOnlyWhatTouches) {
  EXPECT_THAT(spread({{20, 10}, {50, 10}, {50, 10}, {90, 10}}, 0, 100),
              ElementsAre(20, 45, 55, 90));
  EXPECT_THAT(spread({{0, 10}}, 0, 100), ElementsAre(5));
  EXPECT_THAT(spread({{0, 60}, {0, 60}}, 0, 100), IsEmpty());
}

RC_GTEST_PROP(Hang, NoTextIsCoveredOrPassedThrough, (uint64_t seed)) {
  constexpr double gap = 4;
  constexpr size_t rows = 4;
  Random random(seed);
  std::vector<Hanging> texts(random.below(8));
  for (Hanging& text : texts) text = {20 + random.unit() * 300, 20 + random.unit() * 150};
  const auto hung = hang(texts, 0, 340, rows, gap);
  for (size_t i = 0; i < texts.size(); ++i) {
    if (!hung[i]) continue;
    const double left = hung[i]->left, right = left + texts[i].width;
    RC_ASSERT(left >= 0 && right <= 340 && hung[i]->row < rows);
    // Beside its own line.
    RC_ASSERT(std::fabs(left - texts[i].at - gap) < 1e-6 ||
              std::fabs(texts[i].at - right - gap) < 1e-6);
    for (size_t j = 0; j < texts.size(); ++j) {
      if (i == j || !hung[j]) continue;
      const double other = hung[j]->left;
      RC_ASSERT(hung[i]->row != hung[j]->row || right <= other || other + texts[j].width <= left);
      RC_ASSERT(hung[j]->row < hung[i]->row || texts[j].at <= left || texts[j].at >= right);
    }
  }
}

TEST(Hang, TheLeaderCrashesAndThreeTextsHaveRoom) {
  // As on a phone: side by side they would need twice the width.
  const auto hung = hang({{136, 125}, {165, 140}, {235, 210}}, 0, 340, 4, 4);
  for (const auto& one : hung) EXPECT_TRUE(one.has_value());
}

TEST(Hang, WhatIsTooWideHasNoPlace) {
  const auto hung = hang({{50, 500}, {50, 20}}, 0, 100, 4, 4);
  EXPECT_FALSE(hung[0].has_value());
  EXPECT_TRUE(hung[1].has_value());
}

TEST(Ink, KnowsWhereSomethingIsDrawn) {
  Ink ink(100, 100);
  ink.line(0, 0, 99, 99);
  EXPECT_GT(ink.under({40, 40, 60, 60}), 3u);
  EXPECT_EQ(ink.under({60, 10, 90, 30}), 0u);
  ink.fill({60, 10, 90, 30});
  EXPECT_GT(ink.under({70, 15, 80, 20}), 3u);
}

TEST(Path, EndsAtTheEdgeOfThePlot) {
  const Box box{0, 0, 10, 10};
  EXPECT_EQ(path_within({{-5, 5}, {5, 5}, {5, 15}, {15, 15}, {15, 5}, {8, 5}}, box),
            "M0 5L5 5L5 10M10 5L8 5");
  EXPECT_EQ(path_within({{1, 1}}, box), "");
}

TEST(Path, HasPlacesForSigns) {
  const std::vector<Spot> places =
      places_along(as_steps({{0, 0}, {10, 5}, {30, 5}}), {0, 0, 25, 10}, 4, 8);
  ASSERT_EQ(places.size(), 3u);  // at 4, 12 and 20: what is upright has none
  EXPECT_EQ(places[0].y, 0);
  EXPECT_EQ(places[1].x, 12);
  EXPECT_EQ(places[2].y, 5);
}

TEST(Path, ThousandsOfPointsKeepTheirExtremes) {
  std::vector<Spot> spots;
  for (int i = 0; i < 10'000; ++i) spots.push_back({i / 100.0, i == 5'017 ? 900.0 : i % 7});
  const std::vector<Spot> kept = thinned(spots);
  EXPECT_LE(kept.size(), 400u);
  EXPECT_TRUE(std::any_of(kept.begin(), kept.end(), [](const Spot& one) { return one.y == 900; }));
}

TEST(Words, AreBrokenBetweenThemAndCutAtTheEnd) {
  EXPECT_THAT(wrapped("the leader crashes", 10, 3, terminal_lettering),
              ElementsAre("the leader", "crashes"));
  EXPECT_THAT(wrapped("the leader crashes at noon", 11, 2, terminal_lettering),
              ElementsAre("the leader", "crashes..."));
  EXPECT_THAT(wrapped("abcdefghij", 4, 5, terminal_lettering), ElementsAre("abcd", "efgh", "ij"));
  EXPECT_THAT(wrapped("takes 291 ms", 9, 3, terminal_lettering), ElementsAre("takes", "291 ms"));
  EXPECT_EQ(shortened("Überlebende", 50, Lettering{12}), "Überl…");
}

}  // namespace
}  // namespace coterie::picture
