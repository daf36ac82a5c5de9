// Ticks, and the numbers beside them.
#include "coterie/tools/picture/plot/scale.h"

#include <cmath>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/random.h"
#include "coterie/tools/picture/plot/test_random_plot.h"

namespace coterie::picture {
namespace {

using testing::ElementsAre;

std::vector<std::string> texts(const Scale& scale) {
  std::vector<std::string> all;
  for (const Tick& tick : scale.ticks) all.push_back(tick.text);
  return all;
}

Axis axis_in(std::string unit, bool logarithmic = false) {
  return {"", std::move(unit), logarithmic};
}

Range random_range(Random& random, bool positive) {
  const double size = portable_pow(10, static_cast<double>(random.between(-40, 40)));
  const double start = (positive ? random.unit() + 1e-9 : random.unit() - 0.5) * size;
  const double width = size * portable_pow(10, -6 * random.unit());
  return {start, start + width};
}

// Three to nine round numbers, rising, all on the axis, each with a text of its own.
void expect_good_ticks(const Scale& scale) {
  RC_ASSERT(scale.low < scale.high);
  RC_ASSERT(scale.ticks.size() >= 3u);
  RC_ASSERT(scale.ticks.size() <= ticks_usual);
  for (size_t i = 0; i < scale.ticks.size(); ++i) {
    const double share = scale.share(scale.ticks[i].at);
    RC_ASSERT(share > -1e-6);
    RC_ASSERT(share < 1 + 1e-6);
    if (i == 0) continue;
    RC_ASSERT(scale.ticks[i].at > scale.ticks[i - 1].at);
    RC_ASSERT(scale.ticks[i].text != scale.ticks[i - 1].text);
  }
}

RC_GTEST_PROP(Scale, HasThreeToNineRoundTicks, (uint64_t seed)) {
  Random random(seed);
  const ScaleWish wish{.to_ticks = random.chance(0.5)};
  const Scale scale = make_scale({}, random_range(random, false), wish);
  expect_good_ticks(scale);
  const double step = scale.ticks[1].at - scale.ticks[0].at;
  const double first = std::fabs(step) / power_of_ten(magnitude(step * (1 + 1e-6)));
  RC_ASSERT(std::fabs(first - 1) < 1e-4 || std::fabs(first - 2) < 1e-4 ||
            std::fabs(first - 5) < 1e-4);
  for (size_t i = 2; i < scale.ticks.size(); ++i) {
    RC_ASSERT(std::fabs(scale.ticks[i].at - scale.ticks[i - 1].at - step) < step * 1e-4);
  }
}

RC_GTEST_PROP(Scale, HasThreeToNineTicksWhenLogarithmic, (uint64_t seed)) {
  Random random(seed);
  const ScaleWish wish{.to_ticks = random.chance(0.5)};
  Range range = random_range(random, true);
  range.high *= portable_pow(10, 12 * random.unit());
  expect_good_ticks(make_scale(axis_in(random.chance(0.5) ? "us" : "", true), range, wish));
}

RC_GTEST_PROP(Scale, TicksLieOnTheAxisWhateverItSays, (uint64_t seed)) {
  Random random(seed);
  const Axis axis = random_axis(random);
  ScaleWish wish;
  wish.ticks_most = static_cast<size_t>(random.between(2, 9));
  wish.to_ticks = random.chance(0.5);
  wish.from_zero = random.chance(0.5);
  wish.whole = random.chance(0.2);
  const Scale scale = make_scale(axis, random_range(random, axis.logarithmic), wish);
  RC_ASSERT(scale.low < scale.high);
  for (const Tick& tick : scale.ticks) {
    RC_ASSERT(scale.share(tick.at) > -1e-6);
    RC_ASSERT(scale.share(tick.at) < 1 + 1e-6);
  }
}

RC_GTEST_PROP(Fit, NumbersDoNotTouchHoweverNarrowItIs, (uint64_t seed)) {
  Random random(seed);
  const Axis axis = random_axis(random);
  const Range range = random_range(random, axis.logarithmic);
  const NumberRoom room{20 + random.unit() * 300, random.unit() * 50, random.unit() * 20, 6, {}};
  const Scale scale = fitting_scale(axis, range, {}, room);
  double end = -1e9;
  for (const Tick& tick : scale.ticks) {
    const double half = width_of(tick.text, room.lettering) / 2;
    const double middle = number_middle(scale, tick, room);
    RC_ASSERT(middle - half >= end + room.gap - 0.1);
    end = middle + half;
  }
  RC_ASSERT(!scale.ticks.empty());
}

TEST(Scale, StepsAreOneTwoOrFive) {
  EXPECT_THAT(texts(make_scale({}, {0, 1})), ElementsAre("0.0", "0.2", "0.4", "0.6", "0.8", "1.0"));
  EXPECT_THAT(texts(make_scale({}, {-3, 3})), ElementsAre("-3", "-2", "-1", "0", "1", "2", "3"));
  EXPECT_THAT(texts(make_scale(axis_in("%"), {99.9990, 99.9994})),
              ElementsAre("99.99900", "99.99905", "99.99910", "99.99915", "99.99920", "99.99925",
                          "99.99930", "99.99935", "99.99940"));
  EXPECT_THAT(texts(make_scale({}, {0, 4'000'000})),
              ElementsAre("0", "500,000", "1,000,000", "1,500,000", "2,000,000", "2,500,000",
                          "3,000,000", "3,500,000", "4,000,000"));
  EXPECT_THAT(texts(make_scale({}, {0, 4e-9})),
              ElementsAre("0", "0.5×10⁻⁹", "1.0×10⁻⁹", "1.5×10⁻⁹", "2.0×10⁻⁹", "2.5×10⁻⁹",
                          "3.0×10⁻⁹", "3.5×10⁻⁹", "4.0×10⁻⁹"));
  EXPECT_EQ(make_scale({}, {0, 1e-8}).ticks.back().text, "10×10⁻⁹");
}

TEST(Scale, DecadesOrNumbersBetweenThem) {
  EXPECT_THAT(texts(make_scale(axis_in("", true), {0.01, 20'000})),
              ElementsAre("0.01", "0.1", "1", "10", "100", "1,000", "10,000"));
  EXPECT_THAT(texts(make_scale(axis_in("", true), {1, 20})),
              ElementsAre("1", "2", "5", "10", "20"));
  EXPECT_THAT(texts(make_scale(axis_in("", true), {1e-8, 1e-5})),
              ElementsAre("10⁻⁸", "10⁻⁷", "10⁻⁶", "10⁻⁵"));
  EXPECT_EQ(make_scale(axis_in("", true), {1, 100}).share(10), 0.5);
}

TEST(Scale, TicksAreThePlacesOfTheDataWhereTheyAreFew) {
  ScaleWish wish{.places = {1, 2, 4, 8, 16}};
  EXPECT_THAT(texts(make_scale(axis_in("", true), {1, 16}, wish)),
              ElementsAre("1", "2", "4", "8", "16"));
  EXPECT_EQ(texts(make_scale(axis_in("", true), {1, 10'000}, wish)).size(), 5u);  // to one side
  wish.places = {1, 2.718281828, 4};
  EXPECT_EQ(texts(make_scale({}, {1, 4}, wish)).size(), 7u);
}

TEST(Scale, NothingIsBetweenTwoAndThreeReplicas) {
  EXPECT_THAT(texts(make_scale({}, {1, 3}, {.whole = true})), ElementsAre("1", "2", "3"));
}

TEST(Scale, DurationsHaveTheirReadableUnit) {
  const Scale seconds = make_scale(axis_in("us"), {0, 5'000'000});
  EXPECT_EQ(seconds.unit, "s");
  EXPECT_EQ(seconds.ticks.back().text, "5");
  EXPECT_EQ(seconds.ticks.back().at, 5'000'000);
  EXPECT_EQ(make_scale(axis_in("s"), {0, 7'200}).unit, "min");
  EXPECT_EQ(make_scale(axis_in("s"), {0, 0.004}).unit, "ms");
  EXPECT_EQ(make_scale(axis_in("ms"), {0, 1'500}).unit, "ms");
  // Many of them, each with its own.
  const Scale many = make_scale(axis_in("ms", true), {0.01, 10'000});
  EXPECT_EQ(many.unit, "");
  EXPECT_THAT(texts(many),
              ElementsAre("10 µs", "100 µs", "1 ms", "10 ms", "100 ms", "1 s", "10 s"));
}

TEST(Scale, EndsThatTheAxisNamesAreKept) {
  Axis axis{.label = "", .low = 3, .high = 11};
  const ScaleWish wish{.to_ticks = true, .from_zero = true};
  const Scale scale = make_scale(axis, {0, 20}, wish);
  EXPECT_EQ(scale.low, 3);
  EXPECT_EQ(scale.high, 11);
  axis.low = 12;  // makes no sense
  EXPECT_TRUE(make_scale(axis, {0, 20}, wish).holds(20));
}

TEST(Scale, OfNothingAndOfOneValue) {
  EXPECT_EQ(make_scale({}, {}).ticks.size(), 6u);
  EXPECT_EQ(make_scale(axis_in("", true), {}).low, 1);
  for (const double value : {0.0, 5.0, -3e-20, 1e50, 99.999}) {
    for (const bool to_ticks : {false, true}) {
      const Scale scale = make_scale({}, {value, value}, {.to_ticks = to_ticks});
      EXPECT_TRUE(scale.holds(value)) << value;
      EXPECT_GE(scale.ticks.size(), 3u) << value;
    }
  }
}

TEST(Numbers, ValuesAreAsPreciseAsTheirErrors) {
  const auto text = [](double value, double error, std::string_view unit = "") {
    return value_text(value, error, unit, Alphabet::unicode);
  };
  EXPECT_EQ(text(281.734, 4.2), "282");
  EXPECT_EQ(text(281.734, 0.13), "281.73");
  EXPECT_EQ(text(0.4, 0.02), "0.400");
  EXPECT_EQ(text(1'234'567.891, 0), "1,234,568");
  EXPECT_EQ(text(0.1 + 0.2, 0), "0.3");
  EXPECT_EQ(text(99.99990, 0, "%"), "99.9999");
  EXPECT_EQ(text(99.99999912, 0, "%"), "99.99999912");
  EXPECT_EQ(text(-1234, 0), "-1,234");
  EXPECT_EQ(text(8.1e-9, 0), "8.1×10⁻⁹");
  EXPECT_EQ(text(8.12e-9, 3e-10), "8.12×10⁻⁹");
  EXPECT_EQ(text(6.02e23, 0), "6.02×10²³");
  EXPECT_EQ(value_text(8.1e-9, 0, "", Alphabet::ascii), "8.1e-9");
}

TEST(Numbers, RoundOnesAreRecognised) {
  EXPECT_EQ(as_round_number(0.05), (Decimal{5, -2}));
  EXPECT_EQ(as_round_number(-1200), (Decimal{-12, 2}));
  EXPECT_EQ(as_round_number(0), Decimal{});
  EXPECT_EQ(as_round_number(1.0 / 3), std::nullopt);
  EXPECT_EQ(as_round_number(std::nan("")), std::nullopt);
}

}  // namespace
}  // namespace coterie::picture
