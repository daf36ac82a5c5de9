// Chooses the numbers of keys. Zipf's distribution is drawn exactly, in constant time and memory
// (Hörmann and Derflinger, "Rejection-inversion to generate variates from monotone discrete
// distributions", 1996).
#pragma once

#include <cstdint>

#include "coterie/base/random.h"

namespace coterie::load {

// One of `count` threads: of things numbered from 0 it takes index, index + count, and so on.
struct Share {
  uint64_t index = 0;
  uint64_t count = 1;

  uint64_t of(uint64_t total) const { return (total + count - 1 - index) / count; }
};

enum class Distribution { uniform, zipf, sequential };

struct Keys {
  uint64_t count = 100'000;
  Distribution distribution = Distribution::uniform;
  double skew = 0.99;  // zipf: key k is drawn in proportion to 1 / (k + 1)^skew
};

class KeyChooser {
 public:
  // REQUIRES: keys.count > 0, keys.skew >= 0
  KeyChooser(const Keys& keys, Share share);

  // Below keys.count. Sequential: those of the share, and after the last from the beginning.
  uint64_t next(Random& random);

 private:
  uint64_t next_zipf(Random& random) const;

  Keys keys_;
  uint64_t position_;
  uint64_t step_;
  double area_first_;
  double area_last_;
};

}  // namespace coterie::load
