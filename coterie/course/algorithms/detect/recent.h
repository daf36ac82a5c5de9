// A window over the last values of a series, with their mean and deviation. All sums are of
// integers, so that nothing drifts however many values pass through.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace coterie::detect {

class Recent {
 public:
  static constexpr size_t limit_max = 10'000;
  // With these bounds no sum overflows.
  static constexpr int64_t value_max = int64_t{1} << 46;  // nanoseconds: 19 hours

  explicit Recent(size_t limit);  // REQUIRES: 0 < limit <= limit_max

  void add(int64_t value);  // one beyond value_max, either way, counts as that
  void clear();
  size_t count() const { return values_.size(); }
  double mean() const;       // REQUIRES: count() > 0
  double deviation() const;  // of the values themselves, not of a sample. REQUIRES: count() > 0

 private:
  __extension__ using Wide = __int128;

  size_t limit_;
  std::vector<int64_t> values_;  // a ring once it is full
  size_t oldest_ = 0;
  int64_t sum_ = 0;
  Wide squares_ = 0;
};

}  // namespace coterie::detect
