// See laws.h.
#include "coterie/course/labs/02-scaling/laws.h"

#include <algorithm>
#include <cmath>

namespace coterie::labs::scale {

double Law::speedup(double n) const {
  if (kind == Kind::gustafson) return n - a * (n - 1);
  return n / (1 + a * (n - 1) + b * n * (n - 1));
}

size_t Law::best() const {
  size_t n = 1;
  while (speedup(static_cast<double>(n + 1)) > speedup(static_cast<double>(n))) n += 1;
  return n;
}

namespace {

// What is missing between a perfect division and the measured point is a sum of a x + b y: all
// three laws are linear in their constants when they are written so.
struct Sums {
  double xx = 0, xy = 0, yy = 0, xz = 0, yz = 0;
  void add(double x, double y, double z) {
    xx += x * x, xy += x * y, yy += y * y, xz += x * z, yz += y * z;
  }
};

Sums sums_of(Law::Kind kind, const std::vector<Speedup>& points) {
  Sums sums;
  for (const auto& [n, times] : points) {
    // Amdahl, Gunther: 1/times = 1/n + a (n-1)/n + b (n-1). Gustafson: times = n - a (n-1).
    if (kind == Law::Kind::gustafson) {
      sums.add((n - 1) / times, 0, n / times - 1);
    } else {
      sums.add((n - 1) / n * times, (n - 1) * times, 1 - times / n);
    }
  }
  return sums;
}

}  // namespace

Fit fit(Law::Kind kind, const std::vector<Speedup>& points) {
  const Sums s = sums_of(kind, points);
  Law law{kind, std::clamp(s.xz / s.xx, 0.0, 1.0), 0};
  if (kind == Law::Kind::gunther) {
    const double determinant = s.xx * s.yy - s.xy * s.xy;
    const double a = (s.xz * s.yy - s.yz * s.xy) / determinant;
    const double b = (s.yz * s.xx - s.xz * s.xy) / determinant;
    // Outside of what is allowed the best is on the border.
    if (a < 0) {
      law.a = 0, law.b = std::max(s.yz / s.yy, 0.0);
    } else if (b >= 0) {
      law.a = a, law.b = b;
    }
  }
  double squares = 0;
  for (const auto& [n, times] : points) {
    const double off =
        kind == Law::Kind::gustafson ? law.speedup(n) / times - 1 : times / law.speedup(n) - 1;
    squares += off * off;
  }
  return {law, std::sqrt(squares / static_cast<double>(points.size()))};
}

}  // namespace coterie::labs::scale
