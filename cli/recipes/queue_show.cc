// The verbs of `coterie queue` that show a queue and its jobs, and the one that changes its settings.
#include <algorithm>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/recipes/queue_verb.h"
#include "cli/recipes/report.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/queue_list.h"
#include "coterie/client/recipes/schedule.h"

namespace coterie::cli {

namespace {

// As it can be given to a flag.
std::string queue_setting_text(Duration time) {
  const int64_t ms = time.ms();
  if (ms == 0 || ms % 1000 != 0) return fmt::format("{}ms", ms);
  if (ms % 60'000 != 0) return fmt::format("{}s", ms / 1000);
  return ms % 3'600'000 != 0 ? fmt::format("{}m", ms / 60'000) : fmt::format("{}h", ms / 3'600'000);
}

std::string job_json(const QueueVerb& verb, const recipes::JobInfo& job) {
  std::string after;
  for (const std::string& id : job.after) after += (after.empty() ? "" : ",") + json_of_bytes(id);
  return fmt::format(
      R"({{"id":{},"state":{},"priority":{},"attempt":{},"put_at_ms":{},"at_ms":{},"worker":{},"error":{},"size":{},"{}":{},"progress":{},"waits_for":{}{}}})",
      json_of_bytes(job.id), json_of_bytes(job.state), job.priority, job.attempt, job.put_at.ms,
      job.at.ms, json_of_bytes(job.worker), json_of_bytes(job.error), job.size,
      job.state == "done" ? "result" : "payload",
      job.data.size() == job.size ? verb.data_as_json(job.data) : "null",
      job.progress.empty() ? "null" : verb.data_as_json(job.progress), job.waits_for,
      after.empty() ? "" : R"(,"after":[)" + after + "]");
}

std::string jobs_json(const QueueVerb& verb, const std::vector<recipes::JobInfo>& jobs) {
  std::string list;
  for (const recipes::JobInfo& job : jobs) list += (list.empty() ? "" : ",") + job_json(verb, job);
  return "[" + list + "]";
}

void print_job(const recipes::JobInfo& job) {
  std::string line = fmt::format("{}  {}", readable(job.id, job.id.size()), readable(job.state));
  if (job.state == "waiting") {
    line += ", added at " + recipes::planned_time_text(job.put_at);
  } else if (job.state == "blocked") {
    line += fmt::format(", waits for {} job{}", job.waits_for, job.waits_for == 1 ? "" : "s");
  } else if (job.state == "running") {
    line += fmt::format(" on {}, lease until {}", readable(job.worker),
                        recipes::planned_time_text(job.at));
  } else {
    line += (job.state == "delayed" ? " until " : " since ") + recipes::planned_time_text(job.at);
  }
  if (job.priority != 0) line += fmt::format(", priority {}", job.priority);
  if (job.attempt != 0) line += fmt::format(", attempt {}", job.attempt);
  fmt::print(
      "{}\n  {}: {}\n", line, job.state == "done" ? "result" : "payload",
      job.data.size() == job.size ? readable(job.data) : fmt::format("({} bytes)", job.size));
  for (const std::string& id : job.after) fmt::print("  after: {}\n", readable(id, id.size()));
  if (!job.progress.empty()) fmt::print("  progress: {}\n", readable(job.progress));
  if (!job.error.empty()) fmt::print("  error: {}\n", readable(job.error, job.error.size()));
}

int print_queue_state(const QueueVerb& verb, const Result<recipes::QueueState>& state) {
  if (!state) return verb.failed(state.error());
  const Result<std::vector<recipes::JobInfo>> running = verb.queue().list("running");
  if (!running) return verb.failed(running.error());
  const recipes::QueueSettings& set = state->settings;
  if (verb.json()) {
    fmt::print(
        R"({{"name":{},"waiting":{},"delayed":{},"running":{},"dead":{},"done":{},"max_length":{},"attempts":{},)"
        R"("backoff_ms":{},"max_backoff_ms":{},"timeout_ms":{},"retention_ms":{},"max_results":{},"running_jobs":{},"blocked":{}}})"
        "\n",
        json_of_bytes(verb.name()), state->waiting, state->delayed, state->running, state->dead,
        state->done, *set.max_length, *set.attempts, set.backoff->ms(), set.max_backoff->ms(),
        set.timeout->ms(), set.retention->ms(), *set.max_results, jobs_json(verb, *running),
        state->blocked);
    return exit_done;
  }
  fmt::print("{} waiting, {} delayed, {} running, {} dead, {} done{}\n", state->waiting,
             state->delayed, state->running, state->dead, state->done,
             state->blocked == 0 ? "" : fmt::format(", {} blocked", state->blocked));
  fmt::print(
      "max-length {}, attempts {}, backoff {}, max-backoff {}, timeout {}, retention {}, "
      "max-results {}\n",
      *set.max_length == 0 ? "none" : std::to_string(*set.max_length), *set.attempts,
      queue_setting_text(*set.backoff), queue_setting_text(*set.max_backoff),
      *set.timeout == Duration{} ? "none" : queue_setting_text(*set.timeout),
      queue_setting_text(*set.retention), *set.max_results);
  for (const recipes::JobInfo& job : *running) print_job(job);
  return exit_done;
}

Result<recipes::QueueState> apply_queue_settings(const QueueVerb& verb) {
  COTERIE_TRY(max_length, verb.number("--max-length"));
  COTERIE_TRY(attempts, verb.number("--attempts"));
  COTERIE_TRY(backoff, verb.duration("--backoff"));
  COTERIE_TRY(max_backoff, verb.duration("--max-backoff"));
  COTERIE_TRY(timeout, verb.duration("--timeout"));
  COTERIE_TRY(retention, verb.duration("--retention"));
  COTERIE_TRY(max_results, verb.number("--max-results"));
  return verb.queue().configure(
      {max_length, attempts, backoff, max_backoff, timeout, retention, max_results});
}

int print_all_queues(QueueVerb& verb) {
  for (const char* flag : {"--state", "--offset", "--count", "--format"}) {
    if (verb.flags().given(flag))
      return report_usage(verb.who(), fmt::format("{} needs the NAME of a queue", flag));
  }
  const auto queues = recipes::inspect_all_queues(verb.client());
  if (!queues) return verb.failed(queues.error());
  if (verb.json()) {
    std::string list;
    for (const auto& [name, state] : *queues) {
      list += fmt::format(
          R"({}{{"name":{},"waiting":{},"delayed":{},"blocked":{},"running":{},"dead":{},"done":{}}})",
          list.empty() ? "" : ",", json_of_bytes(name), state.waiting, state.delayed, state.blocked,
          state.running, state.dead, state.done);
    }
    fmt::print("{{\"queues\":[{}]}}\n", list);
    return exit_done;
  }
  static constexpr std::string_view row = "{:>8} {:>8} {:>8} {:>8} {:>8} {:>8}  {}\n";
  fmt::print(row, "waiting", "delayed", "blocked", "running", "dead", "done", "queue");
  for (const auto& [name, state] : *queues) {
    fmt::print(row, state.waiting, state.delayed, state.blocked, state.running, state.dead,
               state.done, readable(name, name.size()));
  }
  return exit_done;
}

constexpr const char* shown_format_help =
    "--json prints data that are JSON as values, not as strings";

int list_jobs_in_state(QueueVerb& verb, Arguments arguments, const std::string& state) {
  uint64_t offset = 0;
  uint64_t count = 100;
  verb.flags().number("--offset", "N", offset, "skip so many");
  verb.flags().number("--count", "N", count, "list at most so many, up to 1000");
  verb.format_flag(shown_format_help);
  if (const std::optional<int> code = verb.parse(arguments)) return *code;
  if (verb.name().empty()) return print_all_queues(verb);
  const Result<std::vector<recipes::JobInfo>> jobs = verb.queue().list(state, offset, count);
  if (!jobs) return verb.failed(jobs.error());
  if (verb.json()) {
    fmt::print("{{\"name\":{},\"jobs\":{}}}\n", json_of_bytes(verb.name()), jobs_json(verb, *jobs));
    return exit_done;
  }
  for (const recipes::JobInfo& job : *jobs) print_job(job);
  if (jobs->size() == count)
    fmt::print(stderr, "{}: there may be more: use --offset {}\n", verb.who(), offset + count);
  return exit_done;
}

}  // namespace

int show_queue(Arguments arguments) {
  QueueVerb verb("show", "Shows a queue's numbers, settings and running jobs, or else one job.");
  verb.operand("ID", "of the job to show", false);
  verb.format_flag(shown_format_help);
  if (const std::optional<int> code = verb.parse(arguments)) return *code;
  if (!verb.operand()) return print_queue_state(verb, verb.queue().inspect());
  const Result<recipes::JobInfo> job = verb.queue().job(*verb.operand());
  if (!job) return verb.failed(job.error());
  if (verb.json()) {
    fmt::print("{}\n", job_json(verb, *job));
  } else {
    print_job(*job);
  }
  return exit_done;
}

int configure_queue(Arguments arguments) {
  QueueVerb verb("configure", "Changes a queue's settings, for all its producers and workers.");
  Flags& flags = verb.flags();
  std::string max_length, attempts, backoff, max_backoff, timeout, retention, max_results;
  flags.text("--max-length", "N", max_length,
             "of jobs that are neither done nor dead; 0: no limit");
  flags.text("--attempts", "N", attempts, "after so many, a job becomes a dead letter");
  flags.text("--backoff", "DURATION", backoff, "the pause after a job's first failure; it doubles");
  flags.text("--max-backoff", "DURATION", max_backoff, "up to this");
  flags.text("--timeout", "DURATION", timeout,
             "the longest that one attempt may take; 0: no limit");
  flags.text("--retention", "DURATION", retention, "how long results are kept");
  flags.text("--max-results", "N", max_results, "how many results are kept");
  if (const std::optional<int> code = verb.parse(arguments)) return *code;
  return print_queue_state(verb, apply_queue_settings(verb));
}

int list_queue_jobs(Arguments arguments) {
  QueueVerb verb("list",
                 "Lists all queues with their depths, or with NAME, the jobs of that queue that "
                 "are in one state.",
                 false);
  std::string state = "waiting";
  verb.flags().choice("--state", {"waiting", "delayed", "blocked", "running", "dead"}, state,
                      "which jobs");
  return list_jobs_in_state(verb, arguments, state);
}

int list_dead_letters(Arguments arguments) {
  QueueVerb verb("dead",
                 "Lists the dead letters of a queue, the oldest first, with their last errors.");
  return list_jobs_in_state(verb, arguments, "dead");
}

}  // namespace coterie::cli
