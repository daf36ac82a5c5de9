// A sum of doubles that has the same bits in whatever order they are added. Numbers of a similar magnitude are
// added exactly, as integers (binned summation: Demmel & Nguyen 2013).
#pragma once

#include <cstdint>
#include <vector>

namespace coterie::state::search {

// The wire form is format.
struct UnorderedSum {
  struct Bin {
    uint8_t place = 0;  // each stands for 32 exponents
    uint64_t low = 0, high = 0;
  };

  void add(double number);
  void add(const UnorderedSum& other);
  double value() const;

  std::vector<Bin> bins = {};  // ascending
  uint8_t not_finite = 0;      // a bit each for inf, -inf and NaN
};

}  // namespace coterie::state::search
