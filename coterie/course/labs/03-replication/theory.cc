// See theory.h.
#include "coterie/course/labs/03-replication/theory.h"

#include <vector>

#include "coterie/course/algorithms/quorum/chance.h"

namespace coterie::labs {

namespace {

struct Shares {
  double cause = 0;  // of the time in which everything is down at once
  double alone = 0;  // of the rest, in which one machine is down
};

Shares shares_of(double down, double common) {
  const double cause = common * down;
  return {cause, down * (1 - common) / (1 - cause)};
}

}  // namespace

double no_neighbours_down(size_t n, size_t r, double down) {
  const double up = 1 - down;
  double all_down = 1;  // r given machines
  for (size_t i = 0; i < r; ++i) all_down *= down;
  if (n == r) return 1 - all_down;
  // In a row of m machines, by where the first r that are down begin.
  std::vector<double> row(n, 1);
  for (size_t m = r; m < n; ++m)
    row[m] = row[m - 1] - (m == r ? all_down : up * all_down * row[m - r - 1]);
  // In the ring, by the number i of those that are down around a given place.
  double there = 0, around = up * up;
  for (size_t i = 0; i < r; ++i) {
    there += static_cast<double>(i + 1) * around * row[n - i - 2];
    around *= down;
  }
  return there;
}

PlacedTheory expect_placed(double down, double common, size_t machines, size_t copies) {
  const auto [cause, alone] = shares_of(down, common);
  const size_t majority = copies / 2 + 1;
  const double one_set_there = 1 - quorum::exactly(copies, copies, alone);
  double groups_there = 1;
  for (size_t group = 0; group < machines / copies; ++group) groups_there *= one_set_there;
  return {(1 - cause) * one_set_there, (1 - cause) * quorum::at_least(majority, copies, 1 - alone),
          (1 - cause) * (1 - quorum::at_least(copies, machines, alone)),
          (1 - cause) * no_neighbours_down(machines, copies, alone), (1 - cause) * groups_there};
}

double expect_too_few(double down, double common, size_t copies, size_t needed) {
  const auto [cause, alone] = shares_of(down, common);
  return cause + (1 - cause) * quorum::at_least(copies - needed + 1, copies, alone);
}

}  // namespace coterie::labs
