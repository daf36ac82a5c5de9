// See task_loop.h.
#include "coterie/data/mapreduce/task_loop.h"

#include <cstring>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/data/mapreduce/file.h"
#include "coterie/data/mapreduce/reporter.h"
#include "coterie/data/mapreduce/task.h"
#include "coterie/os/process.h"

namespace coterie::map_reduce {

namespace {

constexpr Duration look_interval = milliseconds(200);

// What an attempt has left, or else what its engine knows.
Report report_of(const std::string& folder, const EndedAttempt& ended) {
  if (const Result<std::string> bytes = read_small_file(folder + "/report")) {
    if (Result<Report> report = unseal<Report>(*bytes)) return *std::move(report);
  }
  Report report;
  if (ended.code == task_exit_no_space) report.end = Report::End::no_space;
  report.message = ended.code < 0 ? fmt::format("its process was killed by signal {} ({})",
                                                -ended.code, ::strsignal(-ended.code))
                                  : fmt::format("its process has ended with code {}", ended.code);
  report.standard_error = ended.said;
  return report;
}

Error error_of(const Report& report) {
  Error error{Fault::refused, report.message};
  if (report.end == Report::End::bad_input) error.fault = Fault::invalid;
  if (report.end == Report::End::no_space) error.fault = Fault::no_space;
  if (!report.standard_error.empty())
    error.message += ". Its standard error ends with:" + Tail::shown(report.standard_error);
  return error;
}

}  // namespace

TaskLoop::TaskLoop(const Request& request, const Job& job, std::span<const Split> splits,
                   const std::string& run_folder, const Journal* journal)
    : request_(request),
      job_(job),
      splits_(splits),
      run_folder_(run_folder),
      journal_(journal),
      scheduler_(job.maps, job.reducers, request.policy),
      reports_(job.maps + job.reducers) {}

std::string TaskLoop::folder_of(uint32_t attempt) const {
  return fmt::format("{}/attempts/{}", run_folder_, attempt);
}

std::string TaskLoop::output_of(uint32_t task) const {
  return run_folder_ + "/" + task_output(job_, task);
}

std::string TaskLoop::title_of(uint32_t task) const {
  if (task >= job_.maps) return task_name(job_, task);
  const Split& split = splits_[task];
  return fmt::format("{} ({}{})", task_name(job_, task), readable(split.path, 1'000),
                     split.begin == 0 ? "" : fmt::format(" from byte {}", split.begin));
}

// The output of a map task has its own checksums, which its readers check.
bool TaskLoop::is_intact(uint32_t task, const Report& report, bool reads_it) const {
  struct stat status = {};
  if (::stat(output_of(task).c_str(), &status) != 0) return false;
  if (static_cast<uint64_t>(status.st_size) != report.output_bytes) return false;
  if (!reads_it || (task < job_.maps && job_.reducers > 0)) return true;
  const Result<uint32_t> crc = checksum_of_file(output_of(task));
  return crc && *crc == report.output_crc;
}

uint32_t TaskLoop::resume() {
  for (uint32_t task = 0; task < reports_.size(); ++task) {
    Result<Report> report = unseal<Report>(journal_->found(task_name(job_, task)));
    if (!report || !is_intact(task, *report, true)) continue;
    reports_[task] = *std::move(report);
    scheduler_.restore(task);
    ++counts_.resumed;
  }
  return counts_.resumed;
}

Result<Summary> TaskLoop::run(Engine& engine) {
  COTERIE_CHECK(create_small_file(run_folder_ + "/alive", "0"));
  Instant next_look = os::monotonic_now();
  while (!scheduler_.is_done() || !is_output_whole()) {
    if (request_.stop.stop_requested()) return fail(Fault::refused, "interrupted");
    if (journal_ != nullptr) COTERIE_CHECK(journal_->check_lock());
    const Instant now = os::monotonic_now();
    if (now >= next_look) {
      COTERIE_CHECK(look_after_attempts());
      next_look = now + look_interval;
    }
    COTERIE_CHECK(obey(engine, scheduler_.step(now, engine.slots())));
    COTERIE_TRY(ended, engine.wait(look_interval));
    for (const EndedAttempt& one : ended) COTERIE_CHECK(on_end(one));
  }
  return summary();
}

Result<void> TaskLoop::obey(Engine& engine, const Scheduler::Orders& orders) {
  for (const TaskFailure& failure : orders.failures) {
    const std::string& cause = failure.error.message;
    if (failure.is_final) {
      return fail(failure.error.fault,
                  fmt::format("{} has failed: {}", title_of(failure.task), cause));
    }
    constexpr uint32_t retries_told = 20;
    if (++counts_.retried > retries_told) continue;
    const bool is_repeated = std::exchange(last_cause_, cause) == cause;
    request_.say(fmt::format("trying {} again: {}", title_of(failure.task),
                             is_repeated ? "the same failure" : cause));
  }
  for (const uint32_t attempt : orders.stop) {
    engine.stop(attempt);
    running_.erase(attempt);
    remove_tree(folder_of(attempt));
  }
  for (const Attempt& attempt : orders.start) COTERIE_CHECK(start(engine, attempt));
  return {};
}

Result<void> TaskLoop::start(Engine& engine, const Attempt& attempt) {
  if (attempt.is_backup) {
    ++counts_.backups;
    request_.say(fmt::format("{} is slow: starting a second copy", title_of(attempt.task)));
  }
  const std::string folder = folder_of(attempt.id);
  const Ticket ticket{job_, attempt.task, attempt.id,
                      attempt.task < job_.maps ? splits_[attempt.task] : Split{}};
  COTERIE_CHECK(make_folder(folder));
  COTERIE_CHECK(create_small_file(folder + "/ticket", seal(ticket)));
  COTERIE_CHECK(create_small_file(folder + "/pulse", ""));
  COTERIE_CHECK(engine.start(attempt.id, folder));
  running_[attempt.id] = attempt.task;
  if (!engine.has_queue()) scheduler_.on_activity(attempt.id, 0, os::monotonic_now());
  return {};
}

Result<void> TaskLoop::on_end(const EndedAttempt& ended) {
  const std::string folder = folder_of(ended.attempt);
  if (const auto running = running_.extract(ended.attempt)) {
    Report report = report_of(folder, ended);
    if (report.end == Report::End::done) {
      COTERIE_CHECK(commit(ended.attempt, running.mapped(), std::move(report)));
    } else if (report.end == Report::End::lost_maps) {
      scheduler_.on_lost_input(ended.attempt, report.lost_maps,
                               {Fault::io, "its output is lost: " + report.message});
    } else {
      scheduler_.on_failure(ended.attempt, error_of(report), report.end != Report::End::failed);
    }
  }
  remove_tree(folder);
  return {};
}

Result<void> TaskLoop::commit(uint32_t attempt, uint32_t task, Report report) {
  if (!scheduler_.on_done(attempt, os::monotonic_now())) return {};
  const std::string output = output_of(task);
  COTERIE_CHECK(make_folder(output.substr(0, output.rfind('/'))));  // it may be lost with its files
  if (const Result<void> moved = rename_file(folder_of(attempt) + "/output", output); !moved) {
    scheduler_.on_lost_output(task, moved.error());
    return {};
  }
  constexpr uint32_t warnings_told = 3;
  if (!report.standard_error.empty() && ++warnings_ <= warnings_told) {
    request_.say(fmt::format("{} has succeeded. Its standard error ends with:{}", title_of(task),
                             Tail::shown(report.standard_error)));
  }
  std::string().swap(report.standard_error);
  for (const Counter& counter : report.counters)
    COTERIE_CHECK(add_counter(counter_names_, counter.group, counter.name, 0));
  if (journal_ != nullptr) COTERIE_CHECK(journal_->record(task_name(job_, task), seal(report)));
  reports_[task] = std::move(report);
  return {};
}

Result<void> TaskLoop::look_after_attempts() {
  COTERIE_CHECK(overwrite_file(run_folder_ + "/alive", std::to_string(++beats_)));
  size_t working = 0;
  std::string status;
  for (const auto& [attempt, task] : running_) {
    const Result<Pulse> pulse =
        unseal<Pulse>(read_small_file(folder_of(attempt) + "/pulse").value_or(""));
    if (!pulse) continue;  // it has not begun, or is just writing
    ++working;
    scheduler_.on_activity(attempt, pulse->activity, os::monotonic_now());
    if (status.empty() && !pulse->status.empty())
      status = fmt::format("; {}: {}", task_name(job_, task), readable(pulse->status, 60));
  }
  request_.show(fmt::format(
      "{} of {} map tasks and {} of {} reduce tasks done, {}{}", scheduler_.maps_done(), job_.maps,
      scheduler_.reduces_done(), job_.reducers,
      working == 0 ? "waiting for a worker" : fmt::format("{} running", working), status));
  return {};
}

bool TaskLoop::is_output_whole() {
  for (uint32_t task = job_.reducers == 0 ? 0 : job_.maps; task < reports_.size(); ++task) {
    if (!is_intact(task, reports_[task], false))
      scheduler_.on_lost_output(task, {Fault::io, "its output is lost"});
  }
  return scheduler_.is_done();
}

Result<Summary> TaskLoop::summary() const {
  Summary summary = counts_;
  summary.maps = job_.maps;
  summary.reducers = job_.reducers;
  for (uint32_t task = 0; task < reports_.size(); ++task) {
    const Report& report = reports_[task];
    const bool is_map = task < job_.maps;
    (is_map ? summary.input_lines : summary.reduce_input_lines) += report.lines_in;
    if (is_map) summary.map_output_lines += report.lines_out;
    if (!is_map || job_.reducers == 0) {
      summary.output_lines += report.lines_out;
      summary.output_bytes += report.output_bytes;
    }
    for (const Counter& counter : report.counters)
      COTERIE_CHECK(add_counter(summary.counters, counter.group, counter.name, counter.value));
  }
  return summary;
}

}  // namespace coterie::map_reduce
