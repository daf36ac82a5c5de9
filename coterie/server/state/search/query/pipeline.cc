// See pipeline.h.
#include "coterie/server/state/search/query/pipeline.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace coterie::state::search {

// The last of the leading steps runs again, on the results of all groups.
RowPipeline::RowPipeline(const SearchRequest& request, std::deque<Row> rows, uint64_t total,
                         uint64_t bytes_max)
    : steps_(std::span(request.steps).subspan(std::max<size_t>(request.leading_steps, 1) - 1)),
      is_replay_(request.query.is_replay),
      has_partial_groups_(request.leading_steps > 0),
      input_(std::move(rows)),
      total_(total),
      bytes_max_(bytes_max) {}

Result<bool> RowPipeline::advance(int64_t& work) {
  using enum PipelineStep::Kind;
  while (!steps_.empty() && work > 0) {
    const PipelineStep& step = steps_[0];
    work -= step.work_for(input_.empty() ? Row() : input_.front());
    if (taken_ == 0) sorted_ = Sorted(ByValues{&step.descending});
    if (!input_.empty()) {
      ++taken_;
      COTERIE_CHECK(take(step, std::move(input_.front()), work));
      input_.pop_front();
    } else if (!sorted_.empty()) {
      output_.push_back(std::move(sorted_.extract(sorted_.begin()).mapped()));
    } else if (grouping_ && !grouping_->empty()) {
      output_.push_back(grouping_->take_result(work));
    } else {
      input_.swap(output_);
      if (step.kind == filter || step.kind == group) total_ = input_.size();
      if (grouping_) added_bytes_ += grouping_->bytes();
      grouping_.reset();
      steps_ = steps_.subspan(1);
      taken_ = 0;
      has_partial_groups_ = false;
    }
  }
  return steps_.empty();
}

Result<void> RowPipeline::take(const PipelineStep& step, Row row, int64_t& work) {
  using enum PipelineStep::Kind;
  bool fits = true;
  if (step.kind == limit) {
    if (taken_ > step.offset && output_.size() < step.count) output_.push_back(std::move(row));
  } else if (step.kind == apply || step.kind == filter) {
    COTERIE_TRY(value, step.expression.evaluate(row));
    if (step.kind == filter && !is_true(value)) return {};
    if (step.kind == apply)
      added_bytes_ += step.names[0].size() + value.bytes(),
          row.set(step.names[0], std::move(value));
    output_.push_back(std::move(row));
  } else {
    fits = step.kind == group ? add_to_group(step, row, work) : sort_in(step, std::move(row));
  }
  if (!fits || added_bytes_ > bytes_max_) return refusal(too_many_results_error(bytes_max_));
  return {};
}

bool RowPipeline::add_to_group(const PipelineStep& step, const Row& row, int64_t& work) {
  if (!grouping_) grouping_.emplace(step, is_replay_, bytes_max_ - added_bytes_);
  return has_partial_groups_ ? grouping_->merge(row, work)
                             : grouping_->add(row, fmt::format("{:012x}", taken_), work);
}

bool RowPipeline::sort_in(const PipelineStep& step, Row row) {
  uint64_t bytes = 0;
  for (const std::string& name : step.names) bytes += name.size() + row[name].bytes();
  if (bytes > bytes_max_) return false;
  std::vector<Datum> values(step.names.size());
  std::ranges::transform(step.names, values.begin(),
                         [&](const std::string& name) { return row[name]; });
  sorted_.emplace(std::move(values), std::move(row));
  sorted_.size() > step.count ? void(sorted_.erase(std::prev(sorted_.end())))
                              : void(added_bytes_ += bytes);
  return true;
}

}  // namespace coterie::state::search
