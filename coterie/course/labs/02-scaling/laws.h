// Three scaling laws, and which of them fits what was measured.
//
//   Amdahl 1967     n / (1 + a (n - 1))                  a share of the work cannot be divided
//   Gustafson 1988  n - a (n - 1)                        ... but the work grows with the machines
//   Gunther 1993    n / (1 + a (n - 1) + b n (n - 1))    ... and each machine costs all others time
//
// Only the third, the Universal Scalability Law, can turn back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace coterie::labs::scale {

struct Law {
  enum class Kind : uint8_t { amdahl, gustafson, gunther };
  Kind kind = Kind::amdahl;
  double a = 0;  // contention
  double b = 0;  // coherency; Gunther's alone

  double speedup(double machines) const;
  size_t best() const;  // the machines with which it is fastest. REQUIRES: gunther, b > 0
};

struct Speedup {
  double machines = 1;
  double times = 1;  // as fast as one machine
};

struct Fit {
  Law law;
  double error = 0;  // root mean square of the relative differences
};

// Least squares, of relative differences in time (Gustafson: in speed). The constants are not
// negative, and the a of Amdahl and of Gustafson is a share: at most 1.
// REQUIRES: a point with more than one machine, and for Gunther two.
Fit fit(Law::Kind kind, const std::vector<Speedup>& points);

}  // namespace coterie::labs::scale
