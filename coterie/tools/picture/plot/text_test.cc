// Plots for a terminal.
#include "coterie/tools/picture/plot/text.h"

#include <algorithm>
#include <sstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/tools/picture/plot/test_plots.h"
#include "coterie/tools/picture/plot/test_random_plot.h"

namespace coterie::picture {
namespace {

using testing::HasSubstr;

std::vector<std::string> lines_of(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line);) lines.push_back(line);
  return lines;
}

TEST(PlotText, LooksAsItDid) {
  expect_golden("tests/golden/picture/plot_replicas.txt", plot_text(replicas_plot()));
  expect_golden("tests/golden/picture/plot_detector.txt", plot_text(detector_plot()));
  expect_golden("tests/golden/picture/plot_bars.txt", plot_text(bars_plot()));
  expect_golden("tests/golden/picture/plot_terms.txt", plot_text(terms_plot(), 60));
}

TEST(PlotText, AnOrdinaryPlotHasTwelveToEighteenLines) {
  for (const Plot& plot : {replicas_plot(), detector_plot(), tiny_plot(), many_curves_plot()}) {
    const size_t lines = lines_of(plot_text(plot)).size();
    EXPECT_GE(lines, 12u) << plot.title;
    EXPECT_LE(lines, 18u) << plot.title;
  }
}

RC_GTEST_PROP(PlotText, IsNarrowPlainAndShort, (uint64_t seed)) {
  const Plot plot = random_plot(seed);
  for (const size_t width : {plot_columns_least, plot_columns_usual, size_t{200}}) {
    const std::string text = plot_text(plot, width);
    for (const std::string& line : lines_of(text)) RC_ASSERT(line.size() <= width);
    RC_ASSERT(std::all_of(text.begin(), text.end(),
                          [](char c) { return c == '\n' || (c >= ' ' && c <= '~'); }));
  }
}

TEST(PlotText, WhatHasNoRoomIsSaidBelow) {
  Plot plot = terms_plot();
  plot.marks[1].text = "a new one is elected by those who can still hear each other";
  EXPECT_THAT(plot_text(plot, 50), HasSubstr("At 5.23 s: a new one is elected"));
}

}  // namespace
}  // namespace coterie::picture
