// See histogram.h. Bucket numbers: below 128 a value is its own. From there on, with `shift` the
// number of low bits that are dropped so that 7 remain, it is shift * 64 + (value >> shift): each
// power of two takes 64 numbers and follows on the one before.
#include "coterie/client/guard/histogram.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>

#include "coterie/base/assert.h"

namespace coterie::guard {

namespace {

size_t bucket_of(int64_t value) {
  const auto bits = static_cast<uint64_t>(value);
  const size_t shift = bits < 128 ? 0 : static_cast<size_t>(std::bit_width(bits)) - 7;
  return shift * 64 + static_cast<size_t>(bits >> shift);
}

// The largest value in it.
int64_t end_of(size_t bucket) {
  const size_t shift = bucket < 128 ? 0 : bucket / 64 - 1;
  return static_cast<int64_t>(((uint64_t{bucket - shift * 64} + 1) << shift) - 1);
}

}  // namespace

void Histogram::record(int64_t value, uint64_t times) {
  COTERIE_ASSERT(value >= 0);
  if (times == 0) return;
  const size_t bucket = bucket_of(value);
  grow((bucket / 64 + 1) * 64);
  counts_[bucket] += times;
  least_ = count_ == 0 ? value : std::min(least_, value);
  most_ = std::max(most_, value);
  count_ += times;
  sum_ += Sum{static_cast<uint64_t>(value)} * times;
}

void Histogram::grow(size_t buckets) {
  if (buckets <= counts_.size()) return;
  counts_.reserve(buckets);  // a vector left to itself takes up to twice as much
  counts_.resize(buckets);
}

void Histogram::merge(const Histogram& other) {
  if (other.count_ == 0) return;
  grow(other.counts_.size());
  for (size_t i = 0; i < other.counts_.size(); ++i) counts_[i] += other.counts_[i];
  least_ = count_ == 0 ? other.least_ : std::min(least_, other.least_);
  most_ = std::max(most_, other.most_);
  count_ += other.count_;
  sum_ += other.sum_;
}

double Histogram::mean() const {
  return count_ == 0 ? 0 : static_cast<double>(sum_) / static_cast<double>(count_);
}

int64_t Histogram::quantile(double q) const {
  COTERIE_ASSERT(q >= 0 && q <= 1);
  if (count_ == 0) return 0;
  // 0.07 * 100 is a little more than 7 in floating point, and must not become the eighth.
  constexpr double rounding = 4 * std::numeric_limits<double>::epsilon();
  const double rank = std::ceil(q * static_cast<double>(count_) * (1 - rounding));
  const uint64_t wanted =
      std::clamp<uint64_t>(static_cast<uint64_t>(std::max(rank, 1.0)), 1, count_);
  uint64_t seen = 0;
  size_t bucket = 0;
  while ((seen += counts_[bucket]) < wanted) ++bucket;
  return std::min(end_of(bucket), most_);
}

}  // namespace coterie::guard
