// Decides which attempts to start and to stop, for all engines. It does no I/O, and is told the time.
//
// Reduce tasks start when all map tasks are done. A task that fails or hangs is tried again. When a slot
// is free and no task waits for it, a straggler gets a second copy, and the first copy to finish wins. A
// task whose output is lost is done again.
//
// Source: Dean and Ghemawat, "MapReduce", sections 3.3 (fault tolerance) and 3.6 (backup tasks).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::map_reduce {

struct Policy {
  uint32_t attempts = 4;            // a task may fail, or lose its output, one time fewer
  Duration timeout = seconds(600);  // without activity, after which an attempt has failed; 0: never
  // An attempt is a straggler if it has been silent for this long, or has run for this long and for twice
  // as long as the finished tasks of its phase did on average. 0: there are no second copies.
  Duration backup_after = seconds(10);
};

struct Attempt {
  uint32_t id = 0;
  uint32_t task = 0;
  bool is_backup = false;
};

struct TaskFailure {
  uint32_t task = 0;
  Error error;
  bool is_final = false;  // the job has failed
};

// Attempts that it has stopped, or never started, are ignored in all calls.
class Scheduler {
 public:
  // Tasks are numbered from 0: first the map tasks, then the reduce tasks.
  Scheduler(uint32_t maps, uint32_t reducers, const Policy& policy);

  // An earlier driver has finished the task. REQUIRES: step() has not been called
  void restore(uint32_t task);

  struct Orders {
    std::vector<uint32_t> stop;  // to be carried out first
    std::vector<Attempt> start;
    std::vector<TaskFailure>
        failures;  // since the last step. After a final one, nothing is started
  };
  // At most `slots` attempts are to run at a time.
  Orders step(Instant now, size_t slots);

  // `activity` changes whenever the attempt does anything. Until the first call the attempt waits in the
  // engine's queue, where it neither hangs nor straggles.
  void on_activity(uint32_t attempt, uint64_t activity, Instant now);
  // True: this attempt's output is that of its task.
  bool on_done(uint32_t attempt, Instant now);
  // `is_final`: another attempt would fail too.
  void on_failure(uint32_t attempt, Error error, bool is_final);
  // The attempt could not read the output of these tasks. That does not count as its own failure.
  void on_lost_input(uint32_t attempt, std::span<const uint32_t> maps, const Error& error);
  // The output of a finished task is missing or damaged.
  void on_lost_output(uint32_t task, const Error& error);

  bool is_done() const { return maps_done() == maps_ && reduces_done() == tasks_.size() - maps_; }
  uint32_t maps_done() const { return phases_[0].done; }
  uint32_t reduces_done() const { return phases_[1].done; }

 private:
  struct Task {
    bool is_done = false;
    uint32_t copies = 0;  // that run
    uint32_t failures = 0;
    uint32_t first_reader = 0;  // the first attempt that can have seen its present output
  };
  struct Running {
    uint32_t task = 0;
    uint64_t activity = 0;
    std::optional<Instant> began = {};
    Instant last_active = {};
  };
  struct Phase {
    uint32_t done = 0;
    uint32_t timed = 0;  // how many tasks have taken `time` together
    double time_s = 0;
  };

  Phase& phase_of(uint32_t task) { return phases_[task < maps_ ? 0 : 1]; }
  bool can_start(uint32_t task) const;
  bool is_straggler(const Running& attempt, Instant now);
  void start(uint32_t task, bool is_backup);
  uint32_t forget(uint32_t attempt);
  void count_failure(uint32_t task, Error error, bool is_final);

  uint32_t maps_;
  Policy policy_;
  std::vector<Task> tasks_;
  std::set<uint32_t> waiting_;  // tasks that are not done, and of which no copy runs
  std::map<uint32_t, Running> running_;
  Phase phases_[2];
  uint32_t next_attempt_ = 0;
  bool has_failed_ = false;
  Orders orders_;
};

}  // namespace coterie::map_reduce
