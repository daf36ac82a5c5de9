// See portable_math.h. Each function reduces its argument to a small range, sums a Taylor series to
// about 70 bits in pairs of doubles (Dekker 1971, "A Floating-Point Technique for Extending the
// Available Precision"), and rounds once. The compiler must not fuse multiplications with additions
// (cmake/flags.cmake).
#include "coterie/base/portable_math.h"

#include <array>
#include <cfloat>
#include <cmath>
#include <cstdint>
#include <limits>

namespace coterie::portable {

namespace {

static_assert(std::numeric_limits<double>::is_iec559 && FLT_EVAL_METHOD == 0);

constexpr double infinity = std::numeric_limits<double>::infinity();
constexpr double not_a_number = std::numeric_limits<double>::quiet_NaN();
// Below it x^3 is lost beside x: odd functions return their argument.
constexpr double tiny = 0x1p-28;
// Below it all terms of an odd function's series but the first need only a double.
constexpr double small = 0x1p-7;

// The number high + low, of which `high` is the nearest double. Factors must be below 2^995.
struct Wide {
  double high = 0;
  double low = 0;
};

constexpr Wide one{1};
constexpr Wide half_pi{0x1.921fb54442d18p+0, 0x1.1a62633145c07p-54};
constexpr Wide ln_2{0x1.62e42fefa39efp-1, 0x1.abc9e3b39803fp-56};
constexpr Wide ln_10{0x1.26bb1bbb55516p+1, -0x1.f48ad494ea3e9p-53};

constexpr Wide exact_sum(double a, double b) {
  const double sum = a + b, part_of_b = sum - a;
  return {sum, (a - (sum - part_of_b)) + (b - part_of_b)};
}

constexpr Wide normalised(double larger, double smaller) {
  const double sum = larger + smaller;
  return {sum, smaller - (sum - larger)};
}

// Two parts of 26 bits, whose products are exact.
constexpr Wide split(double a) {
  const double shifted = a * (0x1p27 + 1), high = shifted - (shifted - a);
  return {high, a - high};
}

constexpr Wide exact_product(double a, double b) {
  const Wide p = split(a), q = split(b);
  const double product = a * b;
  return {product, p.high * q.high - product + p.high * q.low + p.low * q.high + p.low * q.low};
}

constexpr Wide operator+(Wide a, Wide b) {
  const Wide sum = exact_sum(a.high, b.high);
  return normalised(sum.high, sum.low + (a.low + b.low));
}
constexpr Wide operator-(Wide a) { return {-a.high, -a.low}; }
constexpr Wide operator-(Wide a, Wide b) { return a + -b; }
constexpr Wide operator*(Wide a, Wide b) {
  const Wide product = exact_product(a.high, b.high);
  return normalised(product.high, product.low + (a.high * b.low + a.low * b.high));
}
constexpr Wide operator/(Wide a, Wide b) {
  const double quotient = a.high / b.high;
  return normalised(quotient, (a - b * Wide{quotient}).high / b.high);
}

Wide scaled(Wide a, int exponent) {
  return {std::ldexp(a.high, exponent), std::ldexp(a.low, exponent)};
}

Wide square_root(Wide a) {
  if (a.high == 0) return a;
  const double root = std::sqrt(a.high);
  return normalised(root, (a - exact_product(root, root)).high / (2 * root));
}

// 1 / first!, 1 / (first + step)! ...
template <size_t count>
constexpr std::array<Wide, count> inverse_factorials(size_t first, size_t step) {
  std::array<Wide, count> terms;
  Wide term = one;
  for (size_t i = 0, n = 1; i < count; ++i) {
    for (; n <= first + i * step; ++n) term = term / Wide{static_cast<double>(n)};
    terms[i] = term;
  }
  return terms;
}

constexpr auto exp_terms = inverse_factorials<19>(0, 1);
constexpr auto cos_terms = inverse_factorials<11>(0, 2);
constexpr auto sin_terms = inverse_factorials<11>(1, 2);
constexpr auto atan_terms = [] {
  std::array<Wide, 17> terms;
  for (size_t i = 0; i < terms.size(); ++i) terms[i] = one / Wide{static_cast<double>(2 * i + 1)};
  return terms;
}();

// By Horner's rule. Only the first `wide_terms` are large enough to need more than a double.
template <size_t count>
Wide polynomial(const std::array<Wide, count>& terms, size_t wide_terms, Wide x) {
  Wide sum;
  for (size_t i = count; i-- > wide_terms;) sum.high = sum.high * x.high + terms[i].high;
  for (size_t i = wide_terms; i-- > 0;) sum = sum * x + terms[i];
  return sum;
}

// quarters * pi/2 + rest, where |rest| <= pi/4 and whole turns are left out.
struct Angle {
  uint64_t quarters = 0;
  Wide rest;
};

// 64 bits of 2/pi, of which the first has the weight 2^-place. REQUIRES: -64 < place < 1217
uint64_t bits_of_two_over_pi(int place) {
  static constexpr uint64_t words[] = {0x0000000000000000, 0xa2f9836e4e441529, 0xfc2757d1f534ddc0,
                                       0xdb6295993c439041, 0xfe5163abdebbc561, 0xb7246e3a424dd2e0,
                                       0x06492eea09d1921c, 0xfe1deb1cb129a73e, 0xe88235f52ebb4484,
                                       0xe99c7026b45f7e41, 0x3991d639835339f4, 0x9c845f8bbdf9283b,
                                       0x1ff897ffde05980f, 0xef2f118b5a0a6d1f, 0x6d367ecf27cb09b7,
                                       0x4f463f669e5fea2d, 0x7527bac7ebe5f17b, 0x3d0739f78a5292ea,
                                       0x6bfb5fb11f8d5d08, 0x56033046fc7b6bab, 0xf0cfbc209af4361d};
  const int word = (place + 63) / 64, bit = (place + 63) % 64;
  return bit == 0 ? words[word] : words[word] << bit | words[word + 1] >> (64 - bit);
}

// Multiplies by those 192 bits of 2/pi that matter: earlier ones add whole turns (Payne & Hanek
// 1983, "Radian Reduction for Trigonometric Functions"). REQUIRES: x is finite
Angle reduce_angle(double x) {
  if (std::fabs(x) <= half_pi.high / 2) return {0, {x}};
  __extension__ using Bits = unsigned __int128;
  int exponent = 0;
  const Bits digits = static_cast<uint64_t>(std::frexp(std::fabs(x), &exponent) * 0x1p53);
  const int place = exponent - 54;
  const Bits lower = digits * bits_of_two_over_pi(place + 128);
  const Bits upper = (digits * bits_of_two_over_pi(place) << 64) +
                     digits * bits_of_two_over_pi(place + 64) + (lower >> 64);
  const Bits fraction = upper << 2 | static_cast<uint64_t>(lower) >> 62;
  const bool round_up = fraction >> 127 != 0;
  const Bits distance = round_up ? -fraction : fraction;
  const auto part = [&](int first_bit) {
    return static_cast<double>(static_cast<int64_t>(distance >> first_bit & 0xffff'ffff'ffff));
  };
  const Wide rest =
      (exact_sum(part(96) * 0x1p-32, part(48) * 0x1p-80) + Wide{part(0) * 0x1p-128}) * half_pi;
  const uint64_t quarters = static_cast<uint64_t>(upper >> 126) + (round_up ? 1 : 0);
  return {x < 0 ? 0 - quarters : quarters, (x < 0) != round_up ? -rest : rest};
}

Wide sine(const Angle& angle) {
  const Wide square = -(angle.rest * angle.rest);
  const Wide value = angle.quarters % 2 == 0 ? angle.rest * polynomial(sin_terms, 3, square)
                                             : polynomial(cos_terms, 3, square);
  return angle.quarters % 4 < 2 ? value : -value;
}

Wide cosine(const Angle& angle) { return sine({angle.quarters + 1, angle.rest}); }

// The angle of the point (x, y), from 0 to pi: atan t = atan c + atan((t - c) / (1 + t c)) for the
// nearest quarter c. REQUIRES: y >= 0; not both are zero
Wide angle_of(Wide y, Wide x) {
  static constexpr Wide atan_of_quarters[] = {{0, 0},
                                              {0x1.f5b75f92c80ddp-3, 0x1.8ab6e3cf7afbdp-57},
                                              {0x1.dac670561bb4fp-2, 0x1.a2b7f222f65e2p-56},
                                              {0x1.4978fa3269ee1p-1, 0x1.2419a87f2a458p-56},
                                              {0x1.921fb54442d18p-1, 0x1.1a62633145c07p-55}};
  if (x.high < 0) return half_pi + half_pi - angle_of(y, -x);
  if (y.high > x.high) return half_pi - angle_of(x, y);
  const Wide tangent = y / x;
  const double quarters = std::round(tangent.high * 4);
  const Wide near{quarters / 4}, rest = (tangent - near) / (one + tangent * near);
  return atan_of_quarters[static_cast<int>(quarters)] +
         rest * polynomial(atan_terms, 3, -(rest * rest));
}

// fraction * 2^exponent.
struct Power {
  Wide fraction;
  int exponent = 0;
};

constexpr double exp_argument_max = 800;  // beyond it e^x is no double, nor is e^-x

// REQUIRES: |x| <= exp_argument_max
Power exponential(Wide x) {
  const double exponent = std::round(x.high / ln_2.high);
  return {polynomial(exp_terms, 7, x - ln_2 * Wide{exponent}), static_cast<int>(exponent)};
}

double rounded(const Power& power) { return std::ldexp(power.fraction.high, power.exponent); }

// (e^x + sign * e^-x) / 2. REQUIRES: 0 <= x <= exp_argument_max
Power hyperbolic(double x, double sign) {
  const auto [fraction, exponent] = exponential({x});
  return {fraction + scaled(Wide{sign} / fraction, -2 * exponent), exponent - 1};
}

// ln(m 2^e) = e ln 2 + 2 atanh((m - 1) / (m + 1)). REQUIRES: 0 < x < infinity
Wide logarithm(double x) {
  int exponent = 0;
  double fraction = std::frexp(x, &exponent);
  if (fraction * fraction < 0.5) fraction *= 2, --exponent;
  const Wide ratio = Wide{fraction - 1} / exact_sum(fraction, 1);
  return ln_2 * Wide{static_cast<double>(exponent)} +
         (ratio + ratio) * polynomial(atan_terms, 6, ratio * ratio);
}

// By squaring: quicker, and exact up to 106 bits. REQUIRES: 0 < x < infinity; |n| <= 512
Power whole_power(double x, int n) {
  int exponent = 0;
  Wide square{std::frexp(x, &exponent)}, product = one;
  for (int rest = std::abs(n); rest > 0; rest /= 2) {
    if (rest % 2 != 0) product = product * square;
    if (rest > 1) square = square * square;
  }
  return {n < 0 ? one / product : product, exponent * n};
}

// REQUIRES: x >= 0; y is a number other than zero
double positive_power(double x, double y) {
  if (x == 1) return 1;
  const double extreme = (x > 1) == (y > 0) ? infinity : 0;
  if (x == 0 || x == infinity) return extreme;
  if (std::fabs(y) <= 512 && y == std::floor(y))
    return rounded(whole_power(x, static_cast<int>(y)));
  const Wide ln_x = logarithm(x);
  if (std::fabs(ln_x.high * y) > exp_argument_max) return extreme;
  return rounded(exponential(ln_x * Wide{y}));
}

}  // namespace

double sin(double x) {
  if (!std::isfinite(x)) return not_a_number;
  if (std::fabs(x) < tiny) return x;
  if (std::fabs(x) >= small) return sine(reduce_angle(x)).high;
  const double square = x * x;
  return x - x * square * (1.0 / 6 - square * (1.0 / 120 - square * (1.0 / 5040)));
}

double cos(double x) { return std::isfinite(x) ? cosine(reduce_angle(x)).high : not_a_number; }

double tan(double x) {
  if (!std::isfinite(x)) return not_a_number;
  if (std::fabs(x) < tiny) return x;
  const Angle angle = reduce_angle(x);
  return (sine(angle) / cosine(angle)).high;
}

double asin(double x) {
  if (!(std::fabs(x) <= 1)) return not_a_number;
  if (std::fabs(x) >= small)
    return std::copysign(angle_of({std::fabs(x)}, square_root(one - exact_product(x, x))).high, x);
  const double square = x * x;
  const double rest = 3.0 / 40 + square * (5.0 / 112 + square * (35.0 / 1152));
  return x + x * square * (1.0 / 6 + square * rest);
}

double acos(double x) {
  if (!(std::fabs(x) <= 1)) return not_a_number;
  return angle_of(square_root(one - exact_product(x, x)), {x}).high;
}

double atan(double x) { return atan2(x, 1); }

double atan2(double y, double x) {
  if (std::isnan(x) || std::isnan(y)) return not_a_number;
  if (std::isinf(x) || std::isinf(y)) {
    x = std::copysign(std::isinf(x) ? 1 : 0, x);
    y = std::copysign(std::isinf(y) ? 1 : 0, y);
  }
  if (y == 0) return std::copysign(std::signbit(x) ? 2 * half_pi.high : 0, y);
  if (x > 0 && std::fabs(y / x) < tiny * tiny) return y / x;
  const int exponent = -std::ilogb(std::fmax(std::fabs(x), std::fabs(y)));
  return std::copysign(angle_of(scaled({std::fabs(y)}, exponent), scaled({x}, exponent)).high, y);
}

double exp(double x) {
  if (std::isnan(x)) return not_a_number;
  if (std::fabs(x) > exp_argument_max) return x > 0 ? infinity : 0;
  return rounded(exponential({x}));
}

double log(double x) {
  if (!(x > 0)) return x == 0 ? -infinity : not_a_number;
  return x == infinity ? x : logarithm(x).high;
}

double log10(double x) { return x > 0 && x < infinity ? (logarithm(x) / ln_10).high : log(x); }

double pow(double x, double y) {
  if (y == 0 || x == 1) return 1;
  if (std::isnan(x) || std::isnan(y)) return not_a_number;
  const bool whole = y == std::floor(y), odd = whole && y / 2 != std::floor(y / 2);
  if (x < 0 && x > -infinity && !whole) return not_a_number;
  const double power = positive_power(std::fabs(x), y);
  return odd ? std::copysign(power, x) : power;
}

double sinh(double x) {
  if (std::isnan(x)) return not_a_number;
  if (std::fabs(x) < tiny) return x;
  return std::copysign(rounded(hyperbolic(std::fmin(std::fabs(x), exp_argument_max), -1)), x);
}

double cosh(double x) {
  if (std::isnan(x)) return not_a_number;
  return rounded(hyperbolic(std::fmin(std::fabs(x), exp_argument_max), 1));
}

double tanh(double x) {
  if (std::isnan(x)) return not_a_number;
  if (std::fabs(x) < tiny) return x;
  const double size = std::fmin(std::fabs(x), exp_argument_max);
  return std::copysign((hyperbolic(size, -1).fraction / hyperbolic(size, 1).fraction).high, x);
}

}  // namespace coterie::portable
