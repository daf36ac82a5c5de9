// Marzullo's algorithm finds the true time from the answers of several clocks, each an interval
// (offset.h). Some are wrong, and miss the true time. Nobody can say which ones; but it lies where
// enough intervals overlap.
//
// Marzullo 1984, "Maintaining the Time in a Distributed System"; NTP (RFC 5905, sections
// 11.2.1 and A.5.5.1) also asks where the middles of the intervals lie.
// Assumes: of n sources at most f are wrong, in any way whatever (Byzantine). Guarantees: the true
// time is in tolerate(intervals, f); with n > 2f that is no wider than the interval of some source,
// with n > 3f no wider than that of some right one. Cost: n log n, no messages.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "coterie/base/time.h"

namespace coterie::clock {

// From `low` to `high`, both included. REQUIRES: low <= high
struct Interval {
  Duration low;
  Duration high;

  bool operator==(const Interval&) const = default;
  constexpr Duration width() const { return high - low; }
  constexpr bool contains(Duration value) const { return low <= value && value <= high; }
};

struct Agreement {
  Interval interval;
  size_t sources = 0;  // how many contain all of `interval`

  bool operator==(const Agreement&) const = default;
};

// Where most sources overlap; of several such places the lowest. More than half of the sources
// should agree before anybody sets a clock by it: with fewer there may be another place as good.
// No sources: {}.
Agreement most_agree(const std::vector<Interval>& intervals);

// The least interval that is sure to hold the true time when at most `false_tickers` sources are
// wrong: from the lowest to the highest point in which all others overlap. None when there is no
// such point: more are wrong. REQUIRES: false_tickers < intervals.size()
std::optional<Interval> tolerate(const std::vector<Interval>& intervals, size_t false_tickers);

}  // namespace coterie::clock
