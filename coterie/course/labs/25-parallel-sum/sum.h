// The course's job (Module 01, 3.3): the sum of the square roots of 1 to n, divided into parts.
// The simulated and the real processes both run this code.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace coterie::labs::summing {

struct Range {
  uint64_t first = 1, count = 0;
};

enum class Split : uint8_t {
  whole,         // each term is in one part; their sizes differ by at most one
  no_remainder,  // n / p terms each, one part after the other
  same_range,    // the course's: each part is 1 to n / p
};

std::vector<Range> split(uint64_t terms, size_t parts, Split how);

// Adds without rounding, so that the order does not matter: a double of at least 1 is a multiple of
// 2^-52, and those are added as integers. A small case of Kulisch's long accumulator.
class ExactSum {
 public:
  void add(double term);  // REQUIRES: term >= 1, and the sum stays below 2^53
  void add(const ExactSum& other);
  double value() const;  // rounded once

 private:
  int64_t whole_ = 0, fraction_ = 0;  // the latter in units of 2^-52
};

// The same sum, added in two ways.
struct Sum {
  double rounded = 0;  // after each addition, as `+=` does
  ExactSum exact;
  uint64_t terms = 0;

  void add(const Sum& other);
};

Sum sum_of_roots(Range range);
Sum total_of(const std::vector<Sum>& parts);  // added in this order

}  // namespace coterie::labs::summing
