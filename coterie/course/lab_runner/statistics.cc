// See statistics.h.
#include "coterie/course/lab_runner/statistics.h"

#include <algorithm>
#include <cmath>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"

namespace coterie::lab {

namespace {
constexpr double rare_below = 25;
constexpr double rare_tail = 3e-5;
}  // namespace

void Sample::add(double value) {
  least_ = count_ == 0 ? value : std::min(least_, value);
  most_ = count_ == 0 ? value : std::max(most_, value);
  count_ += 1;
  const double off = value - mean_;
  mean_ += off / static_cast<double>(count_);
  squares_ += off * (value - mean_);
}

double Sample::variance() const {
  return count_ < 2 ? 0 : squares_ / static_cast<double>(count_ - 1);
}

double Sample::standard_error() const {
  return count_ < 2 ? 0 : std::sqrt(variance() / static_cast<double>(count_));
}

double Share::standard_error(double truth) const {
  return count == 0 ? 0 : std::sqrt(truth * (1 - truth) / static_cast<double>(count));
}

bool Share::is_rare(double truth) const {
  return std::min(truth, 1 - truth) * static_cast<double>(count) < rare_below;
}

double Share::rare_tolerance(double truth) const {
  COTERIE_ASSERT(is_rare(truth));
  const double p = std::min(truth, 1 - truth), n = static_cast<double>(count);
  if (p <= 0) return 0;
  // From the probability of none to that of one more, until nearly all is counted.
  double exactly = portable_pow(1 - p, n), at_most = exactly;
  double least = 0, seen = 0;
  while (at_most < 1 - rare_tail && seen < n) {
    if (at_most < rare_tail) least = seen + 1;
    exactly *= (n - seen) / (seen + 1) * p / (1 - p);
    at_most += exactly;
    seen += 1;
  }
  return std::max(seen / n - p, p - least / n);
}

Sample batch_means(const std::vector<double>& series, size_t batches) {
  COTERIE_ASSERT(batches > 0 && series.size() >= batches);
  Sample means;
  for (size_t batch = 0; batch < batches; ++batch) {
    const size_t from = series.size() * batch / batches;
    const size_t to = series.size() * (batch + 1) / batches;
    double sum = 0;
    for (size_t i = from; i < to; ++i) sum += series[i];
    means.add(sum / static_cast<double>(to - from));
  }
  return means;
}

double quantile(std::vector<double>& values, double q) {
  COTERIE_ASSERT(!values.empty() && q >= 0 && q <= 1);
  const auto last = static_cast<double>(values.size() - 1);
  const auto rank = static_cast<size_t>(std::ceil(q * last - 1e-9));
  std::sort(values.begin(), values.end());
  return values[std::min(rank, values.size() - 1)];
}

}  // namespace coterie::lab
