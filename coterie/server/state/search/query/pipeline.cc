// See pipeline.h.
#include "coterie/server/state/search/query/pipeline.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/search/query/scan.h"

namespace coterie::state::search {

RowPipeline::RowPipeline(std::span<const PipelineStep> steps, std::deque<Row> rows, uint64_t total,
                         uint64_t bytes_max)
    : steps_(steps), input_(std::move(rows)), total_(total), bytes_max_(bytes_max) {}

bool RowPipeline::ByValues::operator()(const std::vector<Datum>& one,
                                       const std::vector<Datum>& other) const {
  for (size_t i = 0; i < one.size(); ++i) {
    if (const int order = compare(one[i], other[i], !descending->empty() && (*descending)[i]))
      return order < 0;
  }
  return false;
}

Result<bool> RowPipeline::advance(int64_t& work) {
  using enum PipelineStep::Kind;
  while (!steps_.empty() && work > 0) {
    const PipelineStep& step = steps_[0];
    work -= static_cast<int64_t>(4 + step.expression.size() + 4 * step.names.size() +
                                 step.reducers.size());
    if (taken_ == 0) ordered_ = Ordered(ByValues{&step.descending});
    if (!input_.empty()) {
      ++taken_;
      COTERIE_CHECK(take(step, std::move(input_.front())));
      input_.pop_front();
      if (added_bytes_ > bytes_max_) return refusal(too_many_results_error(bytes_max_));
    } else if (!ordered_.empty()) {
      output_.push_back(row_of(step, ordered_.extract(ordered_.begin())));
    } else {
      input_.swap(output_);
      if (step.kind == filter || step.kind == group) total_ = input_.size();
      steps_ = steps_.subspan(1);
      taken_ = 0;
    }
  }
  return steps_.empty();
}

Result<void> RowPipeline::take(const PipelineStep& step, Row row) {
  using enum PipelineStep::Kind;
  if (step.kind == limit) {
    if (taken_ > step.offset && output_.size() < step.count) output_.push_back(std::move(row));
    return {};
  }
  if (step.kind == apply || step.kind == filter) {
    COTERIE_TRY(value, step.expression.evaluate(row));
    if (step.kind == filter && !is_true(value)) return {};
    if (step.kind == apply)
      added_bytes_ += step.names[0].size() + value.bytes(),
          row.set(step.names[0], std::move(value));
    return output_.push_back(std::move(row)), Result<void>();
  }
  uint64_t bytes = 0;
  for (const std::string& name : step.names) bytes += name.size() + row[name].bytes();
  if (bytes > bytes_max_) return refusal(too_many_results_error(bytes_max_));
  std::vector<Datum> values(step.names.size());
  std::ranges::transform(step.names, values.begin(),
                         [&](const std::string& name) { return row[name]; });
  const size_t before = ordered_.size();
  if (step.kind == group) {
    add_to_group(step, std::move(values), row);
  } else {
    ordered_.emplace(std::move(values), Group{std::move(row), {}});
    if (ordered_.size() > step.count) ordered_.erase(std::prev(ordered_.end()));
  }
  if (ordered_.size() > before) added_bytes_ += bytes;
  return {};
}

void RowPipeline::add_to_group(const PipelineStep& step, std::vector<Datum> values,
                               const Row& row) {
  using enum Reducer::Kind;
  constexpr uint64_t bytes_of_any_tally = 112;
  auto group = ordered_.find(values);
  if (group == ordered_.end()) {
    group =
        ordered_.emplace(std::move(values), Group{{}, std::vector<Tally>(step.reducers.size())});
    for (const Reducer& reducer : step.reducers)
      added_bytes_ += bytes_of_any_tally + reducer.name.size();
  }
  for (size_t i = 0; i < step.reducers.size() && added_bytes_ <= bytes_max_; ++i) {
    const Reducer::Kind kind = step.reducers[i].kind;
    const Datum& input = row[step.reducers[i].input];
    Tally& tally = group->second.tallies[i];
    if (kind == list) {
      if (!input.is_null() && tally.distinct.insert(input.printed()).second)
        added_bytes_ += input.bytes();
    } else if (const std::optional<double> number = kind == count ? 1 : input.number()) {
      tally.number = tally.count++ == 0 ? *number
                     : kind == min      ? std::min(tally.number, *number)
                     : kind == max      ? std::max(tally.number, *number)
                                        : tally.number + *number;
    }
  }
}

Row RowPipeline::row_of(const PipelineStep& step, Ordered::node_type node) {
  using enum Reducer::Kind;
  Row row = std::move(node.mapped().row);
  if (step.kind != PipelineStep::Kind::group) return row;
  for (size_t i = 0; i < step.names.size(); ++i) row.set(step.names[i], std::move(node.key()[i]));
  for (size_t i = 0; i < step.reducers.size(); ++i) {
    const Reducer& reducer = step.reducers[i];
    const Tally& tally = node.mapped().tallies[i];
    row.set(reducer.name,
            reducer.kind == list ? Datum{.kind = Datum::Kind::list,
                                         .list = {tally.distinct.begin(), tally.distinct.end()}}
            : tally.count == 0   ? reducer.of_nothing
                                 : Datum::of(reducer.kind == average
                                                 ? tally.number / static_cast<double>(tally.count)
                                                 : tally.number));
  }
  return row;
}

}  // namespace coterie::state::search
