// See marzullo.h.
#include "coterie/course/algorithms/clock/marzullo.h"

#include <algorithm>

#include "coterie/base/assert.h"

namespace coterie::clock {

namespace {

struct Edge {
  Duration at;
  bool end = false;  // sorts after a beginning at the same place: intervals that touch overlap

  auto operator<=>(const Edge&) const = default;
};

std::vector<Edge> edges_of(const std::vector<Interval>& intervals) {
  std::vector<Edge> edges;
  edges.reserve(intervals.size() * 2);
  for (const Interval& interval : intervals) {
    COTERIE_ASSERT(interval.low <= interval.high);
    edges.push_back({interval.low, false});
    edges.push_back({interval.high, true});
  }
  std::sort(edges.begin(), edges.end());
  return edges;
}

}  // namespace

// After a beginning that makes more overlap than ever, they do so up to the next edge, which is
// then an end: another beginning would make still more.
Agreement most_agree(const std::vector<Interval>& intervals) {
  const std::vector<Edge> edges = edges_of(intervals);
  Agreement best;
  size_t open = 0;
  for (size_t i = 0; i < edges.size(); ++i) {
    if (edges[i].end) {
      open -= 1;
    } else if (++open > best.sources) {
      best = {{edges[i].at, edges[i + 1].at}, open};
    }
  }
  return best;
}

std::optional<Interval> tolerate(const std::vector<Interval>& intervals, size_t false_tickers) {
  COTERIE_ASSERT(false_tickers < intervals.size());
  const size_t needed = intervals.size() - false_tickers;
  std::optional<Interval> found;
  size_t open = 0;
  for (const Edge& edge : edges_of(intervals)) {
    if (!edge.end) {
      open += 1;
      if (open == needed && !found) found = {edge.at, edge.at};
    } else {
      if (open == needed) found->high = edge.at;
      open -= 1;
    }
  }
  return found;
}

}  // namespace coterie::clock
