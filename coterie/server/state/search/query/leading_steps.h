// The steps of an aggregation that each group runs on its rows as it finds them: APPLY and FILTER, and then one
// GROUPBY, SORTBY or LIMIT. So memory follows the groups or the rows that are kept, and not the matches. Neither the
// result nor an error depends on the order of the rows.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "coterie/server/state/search/query/grouping.h"

namespace coterie::state::search {

class LeadingSteps {
 public:
  // REQUIRES: request.leading_steps is not 0, and `request` outlives it
  LeadingSteps(const SearchRequest& request, uint64_t bytes_max);

  Result<void> take(Row row, int64_t& work);
  // Of several, finish() reports that of the first key.
  void note_failure(const Row& row, const std::string& message);
  uint64_t passed() const { return passed_; }  // the filters
  // Appends partial groups, or the kept rows in the order of their keys. True: it is done.
  Result<bool> finish(int64_t& work, std::vector<Row>& rows);

 private:
  struct Failure {
    std::string key, message;
  };

  bool passes(Row& row, int64_t& work);
  uint64_t keep(Row row);

  std::span<const PipelineStep> steps_;
  const PipelineStep& last_ = steps_.back();
  const uint64_t bytes_max_;
  std::optional<Grouping> grouping_;
  std::map<std::vector<Datum>, Row, ByValues> kept_{ByValues{&last_.descending}};  // ties by key
  std::map<std::string, Row> by_key_;
  uint64_t passed_ = 0, bytes_of_all_ = 0, bytes_of_largest_ = 0;
  std::optional<Failure> failure_;  // of the first key
};

}  // namespace coterie::state::search
