// See job_duty.h.
#include "coterie/server/jobs/job_duty.h"

#include <algorithm>

namespace coterie::jobs {

namespace {

constexpr Duration write_interval = milliseconds(500);
constexpr Duration head_start_of_followers = seconds(1);  // the leader has the most other work
constexpr Duration shortest_rest = seconds(2), longest_rest = seconds(60);

}  // namespace

std::optional<Change> JobDuty::tick(const Sight& sight, Instant now) {
  std::optional<Change> change = wanted(sight, now);
  if (!change || now < write_at_) return std::nullopt;
  write_at_ = now + write_interval;
  change->problem.resize(std::min(change->problem.size(), state::JobRecord::problem_bytes_max));
  return change;
}

std::optional<Change> JobDuty::wanted(const Sight& sight, Instant now) {
  using namespace state::job_change;
  const state::JobRecord& record = sight.record;
  const bool is_own = record.node == self_, is_resting = now < rest_until_;
  if (!is_configured_) {
    const bool is_orphan = is_own || (record.node && !sight.record_node_is_member);
    return is_orphan ? std::optional(Change{forget, record.node}) : std::nullopt;
  }
  const bool holds = is_own && record.is_held;
  should_run_ = holds && !is_resting;
  if (holds && is_resting) return Change{release, self_, problem_.value_or("")};
  if (!holds) problem_.reset();
  if (holds || (record.is_held && sight.record_node_answers)) vacant_since_ = Instant::never();
  if (holds) {
    if (problem_ == "") rest_ = {};
    const std::string problem =
        problem_.value_or(record.problem).substr(0, state::JobRecord::problem_bytes_max);
    if (record.challenged_ms == 0 && record.problem == problem) return std::nullopt;
    return Change{state::job_change::report, self_, problem};
  }
  if (is_resting || (record.is_held && sight.record_node_answers)) return std::nullopt;
  vacant_since_ = std::min(vacant_since_, now);
  if (sight.is_leader && now - vacant_since_ < head_start_of_followers) return std::nullopt;
  return Change{claim, self_};
}

void JobDuty::fail(std::string problem, Instant now) {
  problem_ = std::move(problem);
  rest_ = std::clamp(rest_ * 2, shortest_rest, longest_rest);
  rest_until_ = now + rest_;
  should_run_ = false;
}

void JobDuty::leave() {
  rest_until_ = Instant::never();
  write_at_ = {INT64_MIN};
  should_run_ = false;
}

}  // namespace coterie::jobs
