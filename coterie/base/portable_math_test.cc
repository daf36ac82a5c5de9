// The portable functions beside those of libm in long double, and their bits.
#include "coterie/base/portable_math.h"

#include <bit>
#include <cfloat>
#include <cmath>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/digest.h"
#include "coterie/base/random.h"

namespace coterie {
namespace {

struct Function {
  const char* name;
  double (*ours)(double);
  long double (*reference)(long double);
};
const Function functions[] = {{"sin", portable::sin, sinl},       {"cos", portable::cos, cosl},
                              {"tan", portable::tan, tanl},       {"asin", portable::asin, asinl},
                              {"acos", portable::acos, acosl},    {"atan", portable::atan, atanl},
                              {"exp", portable::exp, expl},       {"log", portable::log, logl},
                              {"log10", portable::log10, log10l}, {"sinh", portable::sinh, sinhl},
                              {"cosh", portable::cosh, coshl},    {"tanh", portable::tanh, tanhl}};

std::vector<double> arguments(int drawn) {
  constexpr double nearest_to_a_quarter_turn = 0x1.6ac5b262ca1ffp+849;
  std::vector<double> all = {0,
                             0.5,
                             1,
                             2,
                             3,
                             10,
                             512,
                             513,
                             709.7,
                             710.4,
                             745,
                             1074,
                             0x1p53,
                             M_PI,
                             M_PI_2,
                             M_PI_4,
                             DBL_MIN,
                             DBL_MAX,
                             DBL_TRUE_MIN,
                             HUGE_VAL,
                             NAN,
                             nearest_to_a_quarter_turn};
  Random random(1);
  const auto draw = [&](int lowest, int highest) {
    const double fraction = random.unit();
    return std::ldexp(fraction, static_cast<int>(random.between(lowest, highest)));
  };
  for (int i = 0; i < drawn; ++i)
    all.insert(all.end(), {draw(0, 3), draw(-32, 12), draw(-1074, 1024), 1 - draw(-53, 0)});
  for (size_t i = all.size(); i-- > 0;) all.push_back(-all[i]);
  return all;
}

// Subnormal results are rounded twice.
bool is_near(double ours, long double reference) {
  const auto nearest = static_cast<double>(reference);
  if (std::isnan(nearest)) return std::isnan(ours) && !std::signbit(ours);
  if (std::signbit(ours) != std::signbit(nearest)) return false;
  if (ours == nearest) return true;
  if (std::fabs(nearest) <= DBL_MIN) return std::fabs(ours - reference) <= DBL_TRUE_MIN;
  return std::isfinite(nearest) &&
         std::fabs(ours - reference) <= std::ldexp(0.51L, std::ilogb(nearest) - 52);
}

TEST(PortableMath, FunctionsOfOneArgumentAreRoundedWell) {
  for (const double x : arguments(2000)) {
    for (const Function& function : functions)
      ASSERT_PRED2(is_near, function.ours(x), function.reference(x)) << function.name << " " << x;
  }
}

TEST(PortableMath, FunctionsOfTwoArgumentsAreRoundedWell) {
  const auto all = arguments(30);
  for (const double x : all) {
    for (const double y : all) {
      ASSERT_PRED2(is_near, portable::pow(x, y), powl(x, y)) << x << " " << y;
      ASSERT_PRED2(is_near, portable::atan2(y, x), atan2l(y, x)) << x << " " << y;
    }
  }
}

TEST(PortableMath, WhatADoubleCanHoldIsExact) {
  for (int n = -1074; n < 1024; ++n) ASSERT_EQ(portable::pow(2, n), std::ldexp(1, n));
  for (double n = 1; n < 2000; ++n) ASSERT_EQ(portable::pow(n * n, 1.5), n * n * n);
  for (double n = 0, power = 1; n <= 22; ++n, power *= 10) {
    EXPECT_EQ(portable::pow(10, n), power);
    EXPECT_EQ(portable::log10(power), n);
  }
}

TEST(PortableMath, TheBitsAreTheSameEverywhere) {
  Digest digest;
  double previous = 0;
  for (const double x : arguments(2000)) {
    for (const Function& function : functions)
      digest.add(std::bit_cast<uint64_t>(function.ours(x)));
    digest.add(std::bit_cast<uint64_t>(portable::pow(x, previous)));
    digest.add(std::bit_cast<uint64_t>(portable::atan2(x, previous)));
    previous = x;
  }
  EXPECT_EQ(digest.value(), 12628870911764686537u);
}

}  // namespace
}  // namespace coterie
