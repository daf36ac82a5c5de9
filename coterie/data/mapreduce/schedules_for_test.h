// Orders of events that the scheduler must get right. Each returns false if the planted bug of its name is
// switched on (tests/mutants/mapreduce_mutants_test.cc).
#pragma once

#include "coterie/data/mapreduce/scheduler.h"

namespace coterie::map_reduce::testing {

inline Instant at_second(int64_t count) { return Instant{} + seconds(count); }

inline const Error some_error{Fault::refused, "failed"};
inline constexpr uint32_t first_map[] = {0};

inline bool only_one_copy_wins() {
  Scheduler scheduler(1, 0, {});
  scheduler.step(at_second(0), 2);
  scheduler.on_activity(0, 1, at_second(0));
  if (scheduler.step(at_second(10), 2).start.size() != 1) return false;
  return scheduler.on_done(1, at_second(11)) && !scheduler.on_done(0, at_second(11)) &&
         scheduler.step(at_second(11), 2).stop == std::vector<uint32_t>{0};
}

inline bool lost_map_runs_before_its_reader() {
  Scheduler scheduler(1, 1, {});
  scheduler.restore(0);
  scheduler.step(at_second(0), 2);
  scheduler.on_lost_input(0, first_map, some_error);
  const std::vector<Attempt> started = scheduler.step(at_second(1), 2).start;
  return started.size() == 1 && started[0].task == 0;
}

inline bool reducers_wait_for_all_maps() {
  Scheduler scheduler(2, 1, {});
  if (scheduler.step(at_second(0), 3).start.size() != 2) return false;
  scheduler.on_done(0, at_second(1));
  if (!scheduler.step(at_second(1), 3).start.empty()) return false;
  scheduler.on_done(1, at_second(2));
  return scheduler.step(at_second(2), 3).start.size() == 1;
}

inline bool third_failure_ends_the_job() {
  Scheduler scheduler(1, 0, {.attempts = 3});
  for (uint32_t attempt = 0; attempt < 3; ++attempt) {
    if (scheduler.step(at_second(0), 1).start.size() != 1) return false;
    scheduler.on_failure(attempt, some_error, false);
  }
  const Scheduler::Orders last = scheduler.step(at_second(0), 1);
  return last.start.empty() && last.failures.at(0).is_final;
}

inline bool late_news_of_a_loss_is_ignored() {
  Scheduler scheduler(1, 2, {});
  scheduler.restore(0);
  scheduler.step(at_second(0), 2);
  scheduler.on_lost_input(0, first_map, some_error);
  scheduler.step(at_second(1), 2);
  scheduler.on_done(2, at_second(2));
  scheduler.on_lost_input(1, first_map, some_error);
  return scheduler.maps_done() == 1;
}

inline bool only_silence_times_out() {
  Scheduler scheduler(1, 0, {.timeout = seconds(60)});
  scheduler.step(at_second(0), 1);
  if (!scheduler.step(at_second(100), 1).stop.empty()) return false;  // it waits in a queue
  scheduler.on_activity(0, 1, at_second(100));
  scheduler.on_activity(0, 2, at_second(150));
  scheduler.on_activity(0, 2, at_second(200));
  if (!scheduler.step(at_second(209), 1).stop.empty()) return false;
  const Scheduler::Orders orders = scheduler.step(at_second(210), 1);
  return orders.stop.size() == 1 && orders.start.size() == 1;
}

struct Schedule {
  const char* mutant;
  bool (*run)();
};

inline constexpr Schedule schedules[] = {
    {"mapreduce-both-copies-win", only_one_copy_wins},
    {"mapreduce-loss-ignored", lost_map_runs_before_its_reader},
    {"mapreduce-reduce-starts-early", reducers_wait_for_all_maps},
    {"mapreduce-retries-for-ever", third_failure_ends_the_job},
    {"mapreduce-stale-loss-believed", late_news_of_a_loss_is_ignored},
    {"mapreduce-timeout-from-start", only_silence_times_out},
};

}  // namespace coterie::map_reduce::testing
