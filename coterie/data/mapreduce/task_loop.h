// Carries out the scheduler's orders on an engine, and tells the scheduler what becomes of them. It commits
// each task by renaming the winning attempt's output.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "coterie/data/mapreduce/journal.h"
#include "coterie/data/mapreduce/request.h"

namespace coterie::map_reduce {

class TaskLoop {
 public:
  // There is a split for each map task of `job`. `journal` may be null. All arguments outlive the loop.
  TaskLoop(const Request& request, const Job& job, std::span<const Split> splits,
           const std::string& run_folder, const Journal* journal);

  // Takes over those of the journal's finished tasks whose output is intact, and returns their number.
  uint32_t resume();
  // Until all tasks are done. Errors are those of the journal, of the engine and of files, and else:
  //   refused   a task has failed too often, or the request's `stop` has fired
  //   invalid   a task has met bad input
  Result<Summary> run(Engine& engine);

  uint32_t tasks_done() const { return scheduler_.maps_done() + scheduler_.reduces_done(); }

 private:
  std::string folder_of(uint32_t attempt) const;
  std::string output_of(uint32_t task) const;
  std::string title_of(uint32_t task) const;
  bool is_intact(uint32_t task, const Report& report, bool reads_it) const;
  Result<void> obey(Engine& engine, const Scheduler::Orders& orders);
  Result<void> start(Engine& engine, const Attempt& attempt);
  Result<void> on_end(const EndedAttempt& ended);
  Result<void> commit(uint32_t attempt, uint32_t task, Report report);
  Result<void> look_after_attempts();
  bool is_output_whole();
  Result<Summary> summary() const;

  const Request& request_;
  const Job& job_;
  std::span<const Split> splits_;
  const std::string& run_folder_;
  const Journal* journal_;
  Scheduler scheduler_;
  std::map<uint32_t, uint32_t> running_;  // the task of each attempt
  std::vector<Report> reports_;           // of the attempt that has won each task
  std::vector<Counter> counter_names_;    // to notice early that there are too many
  Summary counts_;
  std::string last_cause_;  // of a retry
  uint32_t warnings_ = 0;
  uint64_t beats_ = 0;
};

}  // namespace coterie::map_reduce
