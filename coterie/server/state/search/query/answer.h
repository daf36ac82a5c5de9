// The second half of a request: it merges the findings of all groups, passes them through the steps, and writes the
// reply, some rows at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "coterie/server/state/search/query/pipeline.h"
#include "coterie/server/state/search/query/scan.h"

namespace coterie::state::search {

class Answer {
 public:
  // `request` outlives it.
  Answer(const SearchRequest& request, std::vector<Findings> findings, uint64_t bytes_max);

  // As Scan's. It writes `reply` only at the end.
  Result<bool> advance(int64_t& work, ReplyBuilder& reply);

 private:
  bool merge(int64_t& work);
  Row* next_row(size_t& from);
  void cut_if_too_large();
  void begin_steps();
  void write_head(ReplyBuilder& reply) const;
  void begin_page(uint64_t rows);
  void write_row(const Row& row);
  void write_hit(const Row& row);
  void end_page();

  const SearchRequest& request_;
  std::vector<Findings> findings_;
  std::vector<size_t> merged_;  // how many rows of each
  const size_t bytes_max_;
  std::deque<Row> rows_;
  std::optional<std::string> cut_at_;  // as in Findings
  double best_score_ = 0;
  std::optional<RowPipeline> pipeline_;
  ReplyBuilder resp2_{256, bytes_max_}, resp3_{256, bytes_max_}, pages_{256, bytes_max_};
  uint64_t pages_begun_ = 0, left_in_page_ = 0;
};

}  // namespace coterie::state::search
