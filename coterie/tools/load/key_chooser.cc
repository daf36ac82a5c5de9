// See key_chooser.h.
#include "coterie/tools/load/key_chooser.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace coterie::load {

namespace {

// The integral of t^-skew from 1 to x.
double area(double x, double skew) {
  return skew == 1 ? std::log(x) : std::expm1((1 - skew) * std::log(x)) / (1 - skew);
}

double area_inverse(double y, double skew) {
  return std::exp(skew == 1 ? y : std::log1p(std::max(-1.0, (1 - skew) * y)) / (1 - skew));
}

}  // namespace

KeyChooser::KeyChooser(const Keys& keys, Share share)
    : keys_(keys),
      position_(share.index),
      step_(share.count),
      area_first_(area(1.5, keys.skew) - 1),
      area_last_(area(static_cast<double>(keys.count) + 0.5, keys.skew)) {}

uint64_t KeyChooser::next(Random& random) {
  if (keys_.distribution == Distribution::uniform) return random.below(keys_.count);
  if (keys_.distribution == Distribution::zipf) return next_zipf(random);
  return std::exchange(position_, position_ + step_) % keys_.count;
}

// The curve is convex, so the area around a rank is at least its weight; the excess is rejected.
uint64_t KeyChooser::next_zipf(Random& random) const {
  while (true) {
    const double y = std::lerp(area_first_, area_last_, random.unit());
    const double rank =
        std::clamp(std::round(area_inverse(y, keys_.skew)), 1.0, static_cast<double>(keys_.count));
    if (y >= area(rank + 0.5, keys_.skew) - std::pow(rank, -keys_.skew))
      return static_cast<uint64_t>(rank) - 1;
  }
}

}  // namespace coterie::load
