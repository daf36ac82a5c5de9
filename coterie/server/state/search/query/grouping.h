// One GROUPBY. Groups come out in the order of their values. A row with a list belongs to the group of
// each element.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "coterie/server/state/search/query/tally.h"

namespace coterie::state::search {

class Grouping {
 public:
  // `step` outlives it. `is_replay`: see query.h.
  Grouping(const PipelineStep& step, bool is_replay, uint64_t bytes_max)
      : step_(step), is_replay_(is_replay), bytes_max_(bytes_max) {}

  // False for both: the groups take too much memory. `order`: as for Tally.
  bool add(const Row& row, std::string_view order, int64_t& work);
  bool merge(const Row& partial, int64_t& work);  // any row will do
  uint64_t bytes() const { return bytes_; }

  bool empty() const { return groups_.empty(); }
  // Both remove the first group. REQUIRES: !empty()
  Row take_partial(int64_t& work);
  Row take_result(int64_t& work);

 private:
  template <class Change>
  bool change_tallies(const std::vector<Datum>& values, const Change& change);

  const PipelineStep& step_;
  const bool is_replay_;
  const uint64_t bytes_max_;
  std::map<std::vector<Datum>, std::vector<Tally>, ByValues> groups_;
  uint64_t bytes_ = 0;
};

}  // namespace coterie::state::search
