// See scheduler.h.
#include "coterie/data/mapreduce/scheduler.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace coterie::map_reduce {

Scheduler::Scheduler(uint32_t maps, uint32_t reducers, const Policy& policy)
    : maps_(maps), policy_(policy), tasks_(maps + reducers) {
  for (uint32_t task = 0; task < tasks_.size(); ++task) waiting_.insert(waiting_.end(), task);
}

void Scheduler::restore(uint32_t task) {
  if (waiting_.erase(task) == 0) return;
  tasks_[task].is_done = true;
  ++phase_of(task).done;
}

bool Scheduler::can_start(uint32_t task) const {
  return !has_failed_ && (task < maps_ || maps_done() == maps_);
}

void Scheduler::start(uint32_t task, bool is_backup) {
  waiting_.erase(task);
  ++tasks_[task].copies;
  running_[next_attempt_] = {.task = task};
  orders_.start.push_back({next_attempt_++, task, is_backup});
}

uint32_t Scheduler::forget(uint32_t attempt) {
  const uint32_t task = running_.extract(attempt).mapped().task;
  if (--tasks_[task].copies == 0 && !tasks_[task].is_done) waiting_.insert(task);
  return task;
}

bool Scheduler::is_straggler(const Running& attempt, Instant now) {
  const Task& task = tasks_[attempt.task];
  if (policy_.backup_after == Duration{} || !attempt.began || task.copies > 1) return false;
  if (task.failures + 1 >= policy_.attempts && task.failures > 0) return false;
  if (now - attempt.last_active >= policy_.backup_after) return true;
  const Phase& phase = phase_of(attempt.task);
  const Duration age = now - *attempt.began;
  return age >= policy_.backup_after && age.seconds() * phase.timed > 2 * phase.time_s;
}

Scheduler::Orders Scheduler::step(Instant now, size_t slots) {
  for (auto next = running_.begin(); next != running_.end();) {
    const auto [id, attempt] = *next++;
    if (policy_.timeout == Duration{} || !attempt.began ||
        now - attempt.last_active < policy_.timeout)
      continue;
    orders_.stop.push_back(id);
    on_failure(id,
               {Fault::refused, fmt::format("it has not read, written or reported anything for "
                                            "{:g} s: if it needs longer, raise --timeout",
                                            policy_.timeout.seconds())},
               false);
  }
  while (running_.size() < slots && !waiting_.empty() && can_start(*waiting_.begin()))
    start(*waiting_.begin(), false);
  for (const auto& [id, attempt] : running_) {
    if (running_.size() < slots && can_start(attempt.task) && is_straggler(attempt, now))
      start(attempt.task, true);
  }
  return std::exchange(orders_, {});
}

void Scheduler::on_activity(uint32_t attempt, uint64_t activity, Instant now) {
  const auto found = running_.find(attempt);
  if (found == running_.end()) return;
  Running& running = found->second;
  if (!running.began || activity != running.activity) running.last_active = now;
  if (!running.began) running.began = now;
  running.activity = activity;
}

bool Scheduler::on_done(uint32_t attempt, Instant now) {
  const auto found = running_.find(attempt);
  if (found == running_.end()) return false;
  const uint32_t task = found->second.task;
  Phase& phase = phase_of(task);
  phase.time_s += (now - found->second.began.value_or(now)).seconds();
  ++phase.timed;
  ++phase.done;
  tasks_[task].is_done = true;
  tasks_[task].first_reader = next_attempt_;
  forget(attempt);
  if (tasks_[task].copies == 0) return true;
  const uint32_t loser = std::find_if(running_.begin(), running_.end(), [task](const auto& other) {
                           return other.second.task == task;
                         })->first;
  orders_.stop.push_back(loser);
  forget(loser);
  return true;
}

void Scheduler::count_failure(uint32_t task, Error error, bool is_final) {
  if (has_failed_) return;
  ++tasks_[task].failures;
  // A copy that still runs may succeed.
  const bool has_hope = tasks_[task].copies > 0;
  has_failed_ = is_final || (tasks_[task].failures >= policy_.attempts && !has_hope);
  orders_.failures.push_back({task, std::move(error), has_failed_});
}

void Scheduler::on_failure(uint32_t attempt, Error error, bool is_final) {
  if (running_.contains(attempt)) count_failure(forget(attempt), std::move(error), is_final);
}

void Scheduler::on_lost_input(uint32_t attempt, std::span<const uint32_t> maps,
                              const Error& error) {
  if (!running_.contains(attempt)) return;
  const auto is_map = [this](uint32_t task) { return task < maps_; };
  if (maps.empty() || !std::all_of(maps.begin(), maps.end(), is_map))
    return on_failure(attempt, error, false);
  forget(attempt);
  for (const uint32_t map : maps) {
    // Otherwise it has read an output that has been made again since.
    if (attempt >= tasks_[map].first_reader) on_lost_output(map, error);
  }
}

void Scheduler::on_lost_output(uint32_t task, const Error& error) {
  if (!tasks_[task].is_done) return;
  tasks_[task].is_done = false;
  --phase_of(task).done;
  waiting_.insert(task);
  count_failure(task, error, false);
}

}  // namespace coterie::map_reduce
