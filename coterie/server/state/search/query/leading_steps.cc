// See leading_steps.h.
#include "coterie/server/state/search/query/leading_steps.h"

#include <algorithm>
#include <utility>

namespace coterie::state::search {

LeadingSteps::LeadingSteps(const SearchRequest& request, uint64_t bytes_max)
    : steps_(std::span(request.steps).first(request.leading_steps)), bytes_max_(bytes_max) {
  if (last_.kind == PipelineStep::Kind::group) grouping_.emplace(last_, false, bytes_max);
}

void LeadingSteps::note_failure(const Row& row, const std::string& message) {
  if (!failure_ || row.key < failure_->key) failure_ = {row.key, message};
}

bool LeadingSteps::passes(Row& row, int64_t& work) {
  for (const PipelineStep& step : steps_.first(steps_.size() - 1)) {
    work -= step.work_for(row);
    Result<Datum> value = step.expression.evaluate(row);
    if (!value) return note_failure(row, value.error().message), false;
    if (step.kind == PipelineStep::Kind::filter && !is_true(*value)) return false;
    if (step.kind == PipelineStep::Kind::apply) row.set(step.names[0], *std::move(value));
    if (row.bytes() > bytes_max_)
      return note_failure(row, too_many_results_error(bytes_max_)), false;
  }
  return true;
}

// Returns the most that the kept rows can take in any order.
uint64_t LeadingSteps::keep(Row row) {
  std::vector<Datum> values;
  values.reserve(last_.names.size() + 1);
  for (const std::string& name : last_.names) values.push_back(row[name]);
  values.push_back(Datum::of(row.key));
  uint64_t bytes = row.bytes();
  for (const Datum& value : values) bytes += value.bytes();
  bytes_of_all_ += bytes;
  bytes_of_largest_ = std::max(bytes_of_largest_, bytes);
  const uint64_t count = last_.offset + last_.count;
  if (kept_.size() < count || (count > 0 && kept_.key_comp()(values, kept_.rbegin()->first))) {
    kept_.emplace(std::move(values), std::move(row));
    if (kept_.size() > count) kept_.erase(std::prev(kept_.end()));
  }
  return std::min(bytes_of_all_, kept_.size() * bytes_of_largest_);
}

Result<void> LeadingSteps::take(Row row, int64_t& work) {
  if (row.bytes() > bytes_max_) return refusal(too_many_results_error(bytes_max_));
  if (!passes(row, work)) return {};
  ++passed_;
  work -= last_.work_for(row);
  if (grouping_ ? grouping_->add(row, row.key, work) : keep(std::move(row)) <= bytes_max_)
    return {};
  return refusal(too_many_results_error(bytes_max_));
}

Result<bool> LeadingSteps::finish(int64_t& work, std::vector<Row>& rows) {
  if (failure_) return refusal(failure_->message);
  for (; work > 0; work -= 4) {
    if (grouping_ && !grouping_->empty()) {
      rows.push_back(grouping_->take_partial(work));
    } else if (!kept_.empty()) {
      auto kept = kept_.extract(kept_.begin());
      by_key_.emplace(std::move(kept.key().back().text), std::move(kept.mapped()));
    } else if (!by_key_.empty()) {
      rows.push_back(std::move(by_key_.extract(by_key_.begin()).mapped()));
    } else {
      return true;
    }
  }
  return false;
}

}  // namespace coterie::state::search
