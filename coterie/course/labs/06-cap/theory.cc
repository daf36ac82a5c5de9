// See theory.h.
#include "coterie/course/labs/06-cap/theory.h"

#include "coterie/base/random.h"

namespace coterie::labs::split {

namespace {

// None of the writes meets any of `count` keys that one can name.
double missed(uint64_t keys, uint64_t writes, double count) {
  return portable_pow(1 - count / static_cast<double>(keys), static_cast<double>(writes));
}

// Of a number of keys for which something holds: for one that it does, and for two that it does for
// both.
lab::Moments from_pairs(uint64_t keys, double one, double both) {
  const auto k = static_cast<double>(keys);
  const double mean = k * one;
  return {mean, mean + k * (k - 1) * both - mean * mean};
}

}  // namespace

lab::Moments changed(uint64_t keys, uint64_t writes) {
  const double one = missed(keys, writes, 1), two = missed(keys, writes, 2);
  return from_pairs(keys, 1 - one, 1 - 2 * one + two);
}

lab::Moments changed_on_both(uint64_t keys, uint64_t writes) {
  const double one = missed(keys, writes, 1), two = missed(keys, writes, 2);
  const double a_side = 1 - one, a_side_both = 1 - 2 * one + two;
  return from_pairs(keys, a_side * a_side, a_side_both * a_side_both);
}

}  // namespace coterie::labs::split
