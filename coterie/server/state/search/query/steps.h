// The steps of an aggregation, and how they are read from its arguments.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/search/arguments.h"
#include "coterie/server/state/search/query/expression.h"

namespace coterie::state::search {

struct Reducer {
  // Those after `list` exist from level 18 on.
  enum class Kind : uint8_t {
    count,
    sum,
    min,
    max,
    average,
    list,
    distinct,
    nearly_distinct,
    deviation,
    quantile,
    first,
    sample
  };

  bool keeps_distinct() const { return kind >= Kind::list && kind <= Kind::nearly_distinct; }
  bool keeps_numbers() const { return kind == Kind::deviation || kind == Kind::quantile; }

  Kind kind = Kind::count;
  std::string input = {}, name = {};
  Datum of_nothing = {};  // the result for a group without numbers
  double share = 0;       // of QUANTILE
  uint64_t sample_size = 0;
  std::string by = {};  // of FIRST_VALUE. Empty: the first row counts
  bool descending = false;
};

struct PipelineStep {
  enum class Kind : uint8_t { apply, filter, group, sort, limit };

  bool is_for_each_row() const { return kind == Kind::apply || kind == Kind::filter; }
  int64_t work_for(const Row& row) const;

  Kind kind = Kind::limit;
  Expression expression = {};
  std::vector<std::string> names = {};  // that it sets, groups by or sorts by
  std::vector<bool> descending = {};
  std::vector<Reducer> reducers = {};
  uint64_t offset = 0, count = UINT64_MAX;  // `count` also of a sort
};

// Faults go to the Arguments.
class StepParser {
 public:
  // The references outlive it. `is_replay`: see query.h. `takes_at_signs`: before names.
  StepParser(Arguments& in, std::vector<PipelineStep>& steps, bool is_replay, bool takes_at_signs)
      : in_(in), steps_(steps), is_replay_(is_replay), takes_at_signs_(takes_at_signs) {}

  bool step();  // false: none comes next
  // Of a cell. Each is looked up for each row, so their number is limited.
  std::string name(std::string_view text);
  bool has_too_many_names() const;

 private:
  void sort_by(PipelineStep& step);
  void limit_to(PipelineStep limit);
  void group_by(PipelineStep& step);
  Reducer reducer();

  Arguments& in_;
  std::vector<PipelineStep>& steps_;
  const bool is_replay_, takes_at_signs_;
  size_t names_ = 0;
};

inline bool takes_descending(Arguments& in) { return !in.option("ASC") && in.option("DESC"); }

}  // namespace coterie::state::search
