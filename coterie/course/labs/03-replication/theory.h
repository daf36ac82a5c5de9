// Formulas for copies of data on machines that fail. Nothing here is used by what observes them
// (placement.h, repair.h): a mistake made there is not made here too.
//
// With d the share of time in which a machine is down, b the part of it that has one cause in
// common (Fleming 1975), and r copies, all of them are down for b d + (1 - b d) a^r, where a = d
// (1 - b) / (1 - b d) is a machine's share of the time without the cause. One copy alone is down
// for d, whatever b is.
#pragma once

#include <cstddef>

namespace coterie::labs {

struct PlacedTheory {
  double readable = 0, writable = 0;              // an item
  double scattered = 0, ringed = 0, grouped = 0;  // every item; see Placed
};
// REQUIRES: 0 <= down < 1, 0 <= common <= 1, 1 <= copies <= machines
PlacedTheory expect_placed(double down, double common, size_t machines, size_t copies);

// The share of time in which fewer than `needed` of `copies` machines are there, as expect_placed()
// counts it. Exact near 0, too.
double expect_too_few(double down, double common, size_t copies, size_t needed);

// That in a ring of n machines no r neighbours are down, each with that probability (Derman,
// Lieberman and Ross, "On the consecutive-k-of-n:F system", 1982). REQUIRES: 1 <= r <= n
double no_neighbours_down(size_t n, size_t r, double down);

}  // namespace coterie::labs
