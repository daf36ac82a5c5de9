// Passes rows through the steps of an aggregation, some at a time. Sorting is stable, and groups come in the order of
// their values, so the result depends on nothing but the input.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "coterie/server/state/search/query/grouping.h"

namespace coterie::state::search {

class RowPipeline {
 public:
  // `request` outlives it. `rows` have passed its leading steps. `total`: the number of matches, of which they
  // may be only the first.
  RowPipeline(const SearchRequest& request, std::deque<Row> rows, uint64_t total,
              uint64_t bytes_max);

  Result<bool> advance(int64_t& work);  // as Scan's
  std::deque<Row>& rows() { return input_; }
  uint64_t total() const { return total_; }  // as if nothing had been limited

 private:
  using Sorted = std::multimap<std::vector<Datum>, Row, ByValues>;

  Result<void> take(const PipelineStep& step, Row row, int64_t& work);
  bool add_to_group(const PipelineStep& step, const Row& row, int64_t& work);
  bool sort_in(const PipelineStep& step, Row row);

  std::span<const PipelineStep> steps_;  // that are left
  const bool is_replay_;
  bool has_partial_groups_;  // as its input
  std::deque<Row> input_, output_;
  Sorted sorted_;
  std::optional<Grouping> grouping_;
  uint64_t total_, taken_ = 0;
  uint64_t bytes_max_, added_bytes_ = 0;
};

}  // namespace coterie::state::search
