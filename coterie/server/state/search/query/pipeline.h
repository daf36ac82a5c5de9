// Passes rows through the steps of an aggregation, some at a time. Sorting is stable, groups come in the order of
// their values, and sums are added in the order of the rows, so the result depends on nothing but the input.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "coterie/server/state/search/query/request.h"

namespace coterie::state::search {

class RowPipeline {
 public:
  // `steps` outlive it. `total`: the number of matches, of which `rows` may be only the first.
  RowPipeline(std::span<const PipelineStep> steps, std::deque<Row> rows, uint64_t total,
              uint64_t bytes_max);

  Result<bool> advance(int64_t& work);  // as Scan's
  std::deque<Row>& rows() { return input_; }
  uint64_t total() const { return total_; }  // as if nothing had been limited

 private:
  struct Tally {
    uint64_t count = 0;
    double number = 0;
    std::set<std::string> distinct;
  };
  struct Group {
    Row row;
    std::vector<Tally> tallies;
  };
  struct ByValues {
    bool operator()(const std::vector<Datum>& one, const std::vector<Datum>& other) const;
    const std::vector<bool>* descending = nullptr;
  };
  using Ordered = std::multimap<std::vector<Datum>, Group, ByValues>;

  Result<void> take(const PipelineStep& step, Row row);
  void add_to_group(const PipelineStep& step, std::vector<Datum> values, const Row& row);
  static Row row_of(const PipelineStep& step, Ordered::node_type node);

  std::span<const PipelineStep> steps_;  // that are left
  std::deque<Row> input_, output_;
  Ordered ordered_;
  uint64_t total_, taken_ = 0;
  uint64_t bytes_max_, added_bytes_ = 0;
};

}  // namespace coterie::state::search
