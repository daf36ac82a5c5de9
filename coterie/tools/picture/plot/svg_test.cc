// Plots for a page. What the eye has to check is checked in tests/picture/test_plots.py; here is
// what must hold for any plot at all.
#include "coterie/tools/picture/plot/svg.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/tools/picture/plot/test_plots.h"
#include "coterie/tools/picture/plot/test_random_plot.h"
#include "coterie/tools/picture/plot/test_svg.h"

namespace coterie::picture {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr PlotSize sizes[] = {wide_plot, narrow_plot};

RC_GTEST_PROP(PlotSvg, NoTextCoversAnotherOrLeavesThePicture, (uint64_t seed)) {
  const Plot plot = random_plot(seed);
  for (const PlotSize& size : sizes) {
    const std::string svg = plot_svg(plot, size);
    const std::vector<std::string> found = badly_placed(svg);
    if (!found.empty()) RC_FAIL(found[0] + "\n" + svg);
    for (const char* word : {"nan", "inf\"", "e+", "-0\""}) {
      RC_ASSERT(svg.find(std::string(" ") + word) == std::string::npos);
    }
  }
}

TEST(PlotSvg, IsTheSameToTheByte) {
  expect_golden("tests/golden/picture/plot_replicas.svg", plot_svg(replicas_plot()));
  expect_golden("tests/golden/picture/plot_bars_narrow.svg", plot_svg(bars_plot(), narrow_plot));
  expect_golden("tests/golden/picture/plot_terms.svg", plot_svg(terms_plot()));
}

TEST(PlotSvg, HostileTextsStayTexts) {
  for (const PlotSize& size : sizes) {
    const std::string svg = plot_svg(hostile_plot(), size);
    for (const char* markup : {"<script", "<img", "<a ", "<b>", "<i>", "\x1b", "\xff"}) {
      EXPECT_THAT(svg, Not(HasSubstr(markup)));
    }
    EXPECT_THAT(svg, HasSubstr("&lt;img src=x onerror=alert(1)&gt;"));
    EXPECT_THAT(svg, HasSubstr("\\x1b[31m\\xff"));
    EXPECT_THAT(svg, HasSubstr("4 values are no finite number. 1 value is not above 0"));
  }
}

TEST(PlotSvg, OfNothingOfOnePointAndOfWhatNeverChanges) {
  Plot plot;
  EXPECT_THAT(plot_svg(plot), HasSubstr("<svg"));
  plot.curves = {{"", Curve::Role::measured, {{3, 7, 0}}, Curve::Shape::usual}};
  EXPECT_THAT(plot_svg(plot), HasSubstr("<circle"));
  plot.curves[0].points = {{1, 7, 0}, {2, 7, 0}, {3, 7, 0}};
  const std::string svg = plot_svg(plot);
  EXPECT_THAT(badly_placed(svg), IsEmpty());
  EXPECT_THAT(svg, HasSubstr("<title>2, 7</title>"));
  plot.curves[0].points.clear();
  plot.x.names = {"a", "b"};
  EXPECT_THAT(badly_placed(plot_svg(plot)), IsEmpty());
}

size_t count_of(const std::string& text, std::string_view what) {
  size_t count = 0;
  for (size_t at = 0; (at = text.find(what, at)) != std::string::npos; ++at) ++count;
  return count;
}

TEST(PlotSvg, ThousandsOfPointsAreThinnedAndThatIsSaid) {
  // A sequence becomes a line that covers the same pixels.
  const std::string line = plot_svg(dense_plot());
  EXPECT_LT(line.size(), 30'000u);
  EXPECT_EQ(count_of(line, "<circle"), 0u);
  // Of a cloud each point that can be seen is there.
  Random random(1);
  Plot plot;
  plot.curves = {{"", Curve::Role::measured, {}, Curve::Shape::points}};
  for (int i = 0; i < 20'000; ++i) {
    plot.curves[0].points.push_back({random.unit() * random.unit(), random.unit(), 0});
  }
  const std::string cloud = plot_svg(plot, narrow_plot);
  const size_t drawn = count_of(cloud, "<circle");
  EXPECT_GT(drawn, 5'000u);
  EXPECT_THAT(cloud, HasSubstr(std::to_string(20'000 - drawn) + " points are not drawn"));
}

TEST(PlotSvg, HasLimitsAndSaysSo) {
  Plot plot = replicas_plot();
  while (plot.curves.size() < 20) plot.curves.push_back(plot.curves[0]);
  plot.marks.resize(15, {99.5, "", true});
  EXPECT_THAT(plot_svg(plot), HasSubstr("8 curves are left out. 3 marks are left out."));
  plot = bars_plot();
  plot.x.names.resize(45, "one more");
  EXPECT_THAT(plot_svg(plot), HasSubstr("5 names are left out."));
}

TEST(PlotSvg, NoLineIsKnownByItsColourAlone) {
  // Names that have no room at the ends of the lines are in the legend, with a sign.
  Plot plot = states_plot();
  for (Curve& curve : plot.curves) curve.name += ", which has a name that is too long for an end";
  EXPECT_GT(count_of(plot_svg(plot, narrow_plot), "<g class=\"p-open\">"), 2u);
  EXPECT_EQ(count_of(plot_svg(states_plot()), "<g class=\"p-open\">"), 0u);
}

TEST(PlotSvg, LinesThatEndInOnePlaceHaveSigns) {
  Plot plot;
  plot.curves = {{"a", Curve::Role::other, {{0, 0}, {1, 5}}, Curve::Shape::steps},
                 {"b", Curve::Role::other, {{0, 9}, {1, 7}}, Curve::Shape::steps}};
  EXPECT_EQ(count_of(plot_svg(plot), "<g class=\"p-open\">"), 0u);
  plot.curves[1].points[1].y = 5;
  EXPECT_GT(count_of(plot_svg(plot), "<g class=\"p-open\">"), 2u);
}

TEST(PlotSvg, ValuesNameTheirUnitWhereTheAxisHasAnother) {
  Plot plot = bars_plot();
  plot.curves[0].points[0] = {0, 300};
  EXPECT_THAT(plot_svg(plot), Not(HasSubstr(">300 ms</text>")));
  plot.curves[0].points[1] = {1, 30'000};
  EXPECT_THAT(plot_svg(plot), HasSubstr(">300 ms</text>"));
}

TEST(PlotSvg, TellsAPageWhereItsTimeIs) {
  EXPECT_THAT(plot_svg(terms_plot()), HasSubstr(" data-x0=\"0\" data-x1=\"10\" data-left=\""));
  EXPECT_THAT(plot_svg(replicas_plot()), Not(HasSubstr("data-x0")));
}

TEST(PlotSvg, AFigureHasBothWidths) {
  const std::string figure = plot_figure(replicas_plot());
  EXPECT_THAT(figure, HasSubstr("class=\"plot wide\""));
  EXPECT_THAT(figure, HasSubstr("class=\"plot narrow\""));
}

}  // namespace
}  // namespace coterie::picture
