// The verdicts of rows are right, and so are the errors that they state.
#include "coterie/course/lab_runner/row.h"

#include <cmath>
#include <limits>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/number_text.h"

namespace coterie::lab {

namespace {

Row row(Row::Claim claim, double measured, double predicted, double standard_error) {
  return {.claim = claim,
          .measured = measured,
          .predicted = predicted,
          .standard_error = standard_error};
}

TEST(Row, FourStandardErrorsAreTheBound) {
  EXPECT_TRUE(row(Row::Claim::equal, 10.39, 10, 0.1).ok());
  EXPECT_FALSE(row(Row::Claim::equal, 10.41, 10, 0.1).ok());
  EXPECT_FALSE(row(Row::Claim::equal, 9.59, 10, 0.1).ok());
  EXPECT_TRUE(row(Row::Claim::equal, 3, 3, 0).ok());
  EXPECT_FALSE(row(Row::Claim::equal, 3.001, 3, 0).ok());
  EXPECT_TRUE(row(Row::Claim::at_most, 2, 3, 0).ok());
  EXPECT_TRUE(row(Row::Claim::at_most, 3.3, 3, 0.1).ok());
  EXPECT_FALSE(row(Row::Claim::at_most, 3.5, 3, 0.1).ok());
  EXPECT_FALSE(row(Row::Claim::at_least, 2, 3, 0.1).ok());
  EXPECT_FALSE(row(Row::Claim::equal, std::numeric_limits<double>::quiet_NaN(), 3, 1).ok());
  EXPECT_TRUE(closed_form("pi", 3.14159, 3.1416, 1e-4, "", "").ok());
  EXPECT_FALSE(closed_form("pi", 3.14159, 3.2, 1e-4, "", "").ok());
}

// The difference in standard errors has a mean of 0 and a deviation of 1, for means and for shares.
TEST(Row, StatedErrorsAreTrue) {
  Random random(7);
  Sample mean_z, share_z;
  for (int experiment = 0; experiment < 2'000; ++experiment) {
    Sample waits;
    Share heads;
    for (int i = 0; i < 400; ++i) {
      waits.add(random.exponential(3));
      heads.add(random.chance(0.25));
    }
    mean_z.add(*simulated("wait", waits, 3, "s", "").z());
    share_z.add(*simulated("heads", heads, 0.25, "").z());
  }
  for (const Sample& z : {mean_z, share_z}) {
    EXPECT_NEAR(z.mean(), 0, 0.1);
    EXPECT_NEAR(std::sqrt(z.variance()), 1, 0.08);
  }
}

TEST(Row, WhatIsRareIsJudgedByTheBinomialDistribution) {
  Random random(11);
  const double truth = 0.0005;  // 0.5 of 1000 are expected: none, one, two ...
  uint64_t refused = 0;
  for (int experiment = 0; experiment < 20'000; ++experiment) {
    Share hits;
    for (int i = 0; i < 1'000; ++i) hits.add(random.chance(truth));
    const Row row = simulated("rare", hits, truth, "");
    EXPECT_FALSE(row.z());
    refused += row.ok() ? 0 : 1;
  }
  EXPECT_LE(refused, 6u);
  EXPECT_FALSE(simulated("much too often", Share{9, 1'000}, truth, "").ok());
  EXPECT_TRUE(simulated("certain", Share{1'000, 1'000}, 1, "").ok());
  EXPECT_FALSE(simulated("not quite certain", Share{999, 1'000}, 1, "").ok());
}

TEST(Statistics, BatchMeansSeeThatNeighboursAreAlike) {
  // A series with memory: its plain error would be far too small.
  Sample z;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    Random random(seed);
    std::vector<double> series;
    double value = 0;
    for (int i = 0; i < 20'000; ++i) {
      value = 0.9 * value + random.unit() - 0.5;
      series.push_back(value);
    }
    const Sample means = batch_means(series);
    z.add(means.mean() / means.standard_error());
  }
  EXPECT_NEAR(z.mean(), 0, 0.25);
  EXPECT_NEAR(std::sqrt(z.variance()), 1, 0.2);
}

TEST(Statistics, Quantiles) {
  std::vector<double> values = {5, 1, 4, 2, 3};
  EXPECT_EQ(quantile(values, 0), 1);
  EXPECT_EQ(quantile(values, 0.5), 3);
  EXPECT_EQ(quantile(values, 0.99), 5);
}

TEST(Words, NumbersHaveTheDigitsThatTheyAreWorth) {
  EXPECT_EQ(number_text(99.18734, 0.0831), "99.187");
  EXPECT_EQ(number_text(1234567, 1000), "1,234,567");
  EXPECT_EQ(number_text(0.000123456), "0.000123456");
  EXPECT_EQ(number_text(99.99999), "99.99999");
  EXPECT_EQ(number_text(1234.56789), "1,234.57");
  EXPECT_EQ(number_text(2.5), "2.5");
  EXPECT_EQ(number_text(-1234.5), "-1,234.5");
  EXPECT_EQ(number_text(3e-9), "3e-09");
  EXPECT_EQ(number_text(0), "0");
  EXPECT_EQ(number_text(std::numeric_limits<double>::infinity()), "endless");
  EXPECT_EQ(amount_text(3, "messages"), "3 messages");
}

TEST(Words, InASentenceThreeDigitsAreEnough) {
  EXPECT_EQ(spoken(100.0 / 3, "%"), "33.3 %");
  EXPECT_EQ(spoken(83.7921, "ms"), "83.8 ms");
  EXPECT_EQ(spoken(90.25, "%"), "90.25 %") << "a number that has no more is said whole";
  EXPECT_EQ(spoken(1234567), "1,234,567");
  EXPECT_EQ(spoken(154.0005), "154");
  EXPECT_EQ(spoken(99.9987, "%"), "99.999 %") << "not all";
  EXPECT_EQ(spoken(bounded("", Row::Claim::at_most, 154.9, 154.881, "keys", "")),
            std::pair(std::string("155 keys"), std::string("155 keys")));
  EXPECT_EQ(spoken(milliseconds(1500)), "1.5 s");
  EXPECT_EQ(spoken(microseconds(250)), "250 µs");
  EXPECT_EQ(spoken(Duration{}), "0 s");
  EXPECT_EQ(spoken(duration("lease", "", "30s", "1s", "2m"), "1m"), "1 min");
  EXPECT_EQ(spoken(whole("nodes", "", 3, 1, 9), "5"), "5");
  EXPECT_EQ(spoken(whole("rate", "", 1, 1, 99'999, "/s"), "50000"), "50,000 /s");
  EXPECT_EQ(spoken(real("loss", "", "1", 0, 9, "%"), "2.5"), "2.5 %");
}

}  // namespace

}  // namespace coterie::lab
