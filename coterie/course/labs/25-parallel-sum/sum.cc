// See sum.h.
#include "coterie/course/labs/25-parallel-sum/sum.h"

#include <cmath>

namespace coterie::labs::summing {

std::vector<Range> split(uint64_t terms, size_t parts, Split how) {
  const uint64_t remainder = how == Split::whole ? terms % parts : 0;
  std::vector<Range> ranges(parts);
  uint64_t first = 1;
  for (size_t i = 0; i < parts; ++i) {
    ranges[i] = {first, terms / parts + (i < remainder ? 1 : 0)};
    if (how != Split::same_range) first += ranges[i].count;
  }
  return ranges;
}

void ExactSum::add(double term) {
  ExactSum one;
  one.whole_ = static_cast<int64_t>(term);
  one.fraction_ = static_cast<int64_t>((term - static_cast<double>(one.whole_)) * 0x1p52);
  add(one);
}

void ExactSum::add(const ExactSum& other) {
  fraction_ += other.fraction_;
  whole_ += other.whole_ + (fraction_ >> 52);
  fraction_ &= (int64_t{1} << 52) - 1;
}

double ExactSum::value() const {
  return static_cast<double>(whole_) + static_cast<double>(fraction_) * 0x1p-52;
}

void Sum::add(const Sum& other) {
  rounded += other.rounded;
  exact.add(other.exact);
  terms += other.terms;
}

Sum sum_of_roots(Range range) {
  double rounded = 0;
  ExactSum exact;
  for (uint64_t i = 0; i < range.count; ++i) {
    const double root = std::sqrt(static_cast<double>(range.first + i));
    rounded += root;
    exact.add(root);
  }
  return {rounded, exact, range.count};
}

Sum total_of(const std::vector<Sum>& parts) {
  Sum total;
  for (const Sum& part : parts) total.add(part);
  return total;
}

}  // namespace coterie::labs::summing
