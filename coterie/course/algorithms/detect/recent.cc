// See recent.h.
#include "coterie/course/algorithms/detect/recent.h"

#include <algorithm>
#include <cmath>

#include "coterie/base/assert.h"

namespace coterie::detect {

Recent::Recent(size_t limit) : limit_(limit) { COTERIE_ASSERT(limit > 0 && limit <= limit_max); }

void Recent::add(int64_t value) {
  value = std::clamp(value, -value_max, value_max);
  if (values_.size() < limit_) {
    values_.push_back(value);
  } else {
    int64_t& place = values_[oldest_];
    oldest_ = (oldest_ + 1) % limit_;
    sum_ -= place;
    squares_ -= Wide{place} * place;
    place = value;
  }
  sum_ += value;
  squares_ += Wide{value} * value;
}

void Recent::clear() { *this = Recent(limit_); }

double Recent::mean() const {
  COTERIE_ASSERT(count() > 0);
  return static_cast<double>(sum_) / static_cast<double>(count());
}

double Recent::deviation() const {
  COTERIE_ASSERT(count() > 0);
  const Wide n = static_cast<int64_t>(count());
  const Wide scaled = n * squares_ - Wide{sum_} * sum_;  // n * n * variance, exact
  return std::sqrt(static_cast<double>(scaled)) / static_cast<double>(count());
}

}  // namespace coterie::detect
