// A histogram of latencies for quantiles, in bounded memory. The mean hides slow calls: a page of a
// hundred calls takes a second if one call in a hundred does. Exact quantiles need a list of all
// values. This keeps counts instead, in buckets that widen with the value: each power of two is cut
// into 64 equal parts, so that every bucket is narrow against what is in it. (The idea of Tene's
// HdrHistogram; on its kin see Masson, Rim and Lee, "DDSketch", 2019.)
//
// Guarantee: for an exact quantile v, quantile() returns r with v <= r <= v + v / 64, and r = v
// below 128. It is never too low. Count, mean, least and most are exact.
// Memory: 8 bytes for each bucket up to the largest value; never more than 30 KiB, for any number
// of values from 0 to 2^63 - 1. Recording takes constant time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace coterie::guard {

class Histogram {
 public:
  static constexpr size_t buckets_max = 58 * 64;

  // In a unit of the user's choice, such as nanoseconds or bytes. REQUIRES: value >= 0
  void record(int64_t value, uint64_t times = 1);
  // As if all that `other` has were recorded here.
  void merge(const Histogram& other);

  uint64_t count() const { return count_; }
  double mean() const;  // 0 when empty, as are the next three
  int64_t least() const { return least_; }
  int64_t most() const { return most_; }
  // The least value such that the share `q` of all are not above it. 0.5: the median.
  // REQUIRES: 0 <= q <= 1
  int64_t quantile(double q) const;

  size_t bytes() const { return counts_.capacity() * sizeof(uint64_t); }
  bool operator==(const Histogram&) const = default;

 private:
  __extension__ using Sum = unsigned __int128;  // 64 bits hold 584 years of nanoseconds in all

  void grow(size_t buckets);

  std::vector<uint64_t> counts_;  // up to the last bucket of the power of two that most_ lies in
  uint64_t count_ = 0;
  Sum sum_ = 0;
  int64_t least_ = 0;
  int64_t most_ = 0;
};

}  // namespace coterie::guard
