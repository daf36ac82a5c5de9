// `coterie queue work`: runs a command for each job. See docs/recipes/queue.md.
#include <csignal>
#include <cstdio>
#include <mutex>
#include <set>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/recipes/child.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/queue_files.h"
#include "cli/recipes/queue_verb.h"
#include "cli/recipes/report.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/queue_json.h"
#include "coterie/client/recipes/queue_worker.h"
#include "coterie/client/recipes/schedule.h"

namespace coterie::cli {

namespace {

using recipes::JobOutcome;

// Any number of threads may call handle().
class JobCommand {
 public:
  JobCommand(const QueueVerb& verb, std::vector<std::string> command, Duration grace)
      : verb_(verb), command_(std::move(command)), grace_(grace) {}

  std::stop_token stop() const { return stop_.get_token(); }

  void hear(int signal) {
    if (signal != SIGTERM && signal != SIGINT && signal != SIGHUP && signal != SIGQUIT) return;
    if (was_signalled_.exchange(true)) {
      // `timeout` sends its one signal twice: to its child, and to its process group.
      if (client::now() > signalled_at_ + milliseconds(100)) abort_.request_stop();
      return;
    }
    signalled_at_ = client::now();
    stop_.request_stop();
    fmt::print(stderr,
               "{}: stopping when the running jobs have ended; a second signal stops them\n",
               verb_.who());
  }

  JobOutcome handle(const recipes::Job& job) {
    if (auto rejection = check_format(job.payload(), "the payload")) return *rejection;
    JobFile writes, progress;
    Result<void> created = writes.create("writes");
    if (created) created = progress.create("progress");
    if (!created) return give_up(exit_cannot_create, created.error().message);
    const std::jthread reporter = report_progress_from(progress, job);
    const std::optional<recipes::ScheduledRun> run = recipes::scheduled_run(job.id());
    const std::string planned = run ? recipes::planned_time_text(run->planned) : "";
    Result<ChildEnd> end =
        run_child({.command = command_,
                   .environment = {{"COTERIE_NAME", verb_.name()},
                                   {"COTERIE_TOKEN", std::to_string(job.token())},
                                   {"COTERIE_JOB_ID", job.id()},
                                   {"COTERIE_ATTEMPT", std::to_string(job.attempt())},
                                   {"COTERIE_SCHEDULE", run ? run->schedule : ""},
                                   {"COTERIE_PLANNED_TIME", planned},
                                   {"COTERIE_PROGRESS", progress.path()},
                                   {"COTERIE_WRITES", writes.path()}},
                   .lease = ChildLease::of(job),
                   .grace = grace_,
                   .stop = abort_.get_token(),
                   .input = job.payload(),
                   .output_max = recipes::job_bytes_max,
                   .error_tail_max = 1024});
    if (!end) return give_up(exit_input_output, end.error().message);
    if (end->cause == ChildEnd::Cause::not_started) return give_up(end->status, end->problem);
    // A service manager may send its signal to the command as well.
    if (end->cause == ChildEnd::Cause::stopped || (was_signalled_ && end->signal == SIGTERM))
      return JobOutcome::released();
    std::string error = "the command " + end->describe();
    if (const size_t last = end->error_tail.find_last_not_of("\r\n"); last != std::string::npos)
      error += ": " + end->error_tail.substr(0, last + 1);
    if (never_runs(job, end->status))
      return give_up(end->status, "for three different jobs " + readable(error, error.size()));
    if (!end->succeeded()) return JobOutcome::failed(std::move(error));
    if (end->output_is_cut) return JobOutcome::rejected("the command printed more than 16 MiB");
    if (auto rejection = check_format(end->output, "the command's output")) return *rejection;
    Result<std::vector<client::Command>> commands = read_job_writes(writes);
    if (!commands)
      return JobOutcome::failed("$COTERIE_WRITES: " + commands.error().message +
                                ". `coterie quote` writes a command with the right quotes");
    return JobOutcome::done(std::move(end->output), *std::move(commands));
  }

  void report(const recipes::Job& job, std::string_view state, std::string_view error) {
    if (verb_.json()) {
      fmt::print("{{\"id\":{},\"attempt\":{},\"token\":{},\"state\":{},\"error\":{}}}\n",
                 json_of_bytes(job.id()), job.attempt(), job.token(), json_of_bytes(state),
                 json_of_bytes(error));
      std::fflush(stdout);
    } else if (state != "done") {
      const std::string outcome =
          state == "lost"      ? "its lease had ended, so this attempt did not count"
          : state == "unknown" ? "its outcome may or may not have been recorded"
                               : "it is now " + readable(state);
      fmt::print(stderr, "{}: job {}, attempt {}: {}{}{}\n", verb_.who(), readable(job.id()),
                 job.attempt(), readable(error, error.size()), error.empty() ? "" : "; ", outcome);
    }
  }

  // After the worker has ended.
  int exit_code() const {
    if (exit_code_ == exit_done) return exit_done;
    return report_failure(verb_.who(), {Fault::io, problem_}, verb_.json(), exit_code_);
  }

 private:
  std::optional<JobOutcome> check_format(std::string_view data, std::string_view what) const {
    if (!verb_.has_json_data()) return {};
    const auto value = recipes::parse_job_json(data, what);
    if (value) return {};
    return JobOutcome::rejected(value.error().message);
  }

  // The fault is the worker's, so the job keeps its attempt and its place.
  JobOutcome give_up(int exit_code, std::string problem) {
    stop_.request_stop();
    const std::lock_guard lock(mutex_);
    exit_code_ = exit_code;
    problem_ = std::move(problem);
    return JobOutcome::released();
  }

  // `sh` and `env` do start, and then say with 126 or 127 that the real handler does not. One job can
  // cause those codes too, but hardly each of the first three.
  bool never_runs(const recipes::Job& job, int status) {
    const std::lock_guard lock(mutex_);
    has_run_ = has_run_ || (status != exit_cannot_execute && status != exit_no_command);
    if (!has_run_) unstarted_.insert(job.id());
    return !has_run_ && unstarted_.size() >= 3;
  }

  const QueueVerb& verb_;
  const std::vector<std::string> command_;
  const Duration grace_;
  std::stop_source stop_;
  std::stop_source abort_;
  std::atomic<bool> was_signalled_ = false;
  Instant signalled_at_;
  std::mutex mutex_;  // for all that follows
  int exit_code_ = exit_done;
  std::string problem_;
  bool has_run_ = false;
  std::set<std::string> unstarted_;
};

}  // namespace

int work_on_queue(Arguments arguments) {
  QueueVerb verb("work",
                 "Runs a command for each job: coterie queue work NAME [FLAGS] -- COMMAND...");
  Flags& flags = verb.flags();
  recipes::WorkerOptions options;
  uint64_t concurrency = 1;
  std::string max_jobs_text;
  flags.number("--concurrency", "N", concurrency, "how many commands may run at once, up to 1000");
  flags.text("--max-jobs", "N", max_jobs_text, "exit after so many attempts");
  flags.on("--until-empty", options.until_empty, "exit when no job is waiting, delayed or running");
  verb.format_flag("a job whose payload or result is not JSON becomes a dead letter");
  const LeaseFlags lease(flags);
  flags.epilogue(
      "The payload is the command's standard input, and its standard output is the result. Any "
      "exit code but 0 fails the attempt. Lines such as `INCR orders` in the file $COTERIE_WRITES "
      "commit together with the acknowledgement. The last line in the file $COTERIE_PROGRESS is "
      "the job's progress. The command also gets COTERIE_JOB_ID, "
      "COTERIE_ATTEMPT, COTERIE_TOKEN and COTERIE_NAME, and for a scheduled job COTERIE_SCHEDULE "
      "and "
      "COTERIE_PLANNED_TIME.\nAfter TERM or INT it takes no more jobs, and exits with 0 "
      "when its commands have ended. A second signal stops them, and gives their jobs back.\nExit "
      "codes: 69 no node answers at the start; 77 the login is refused; 126 or 127 the command "
      "cannot be run.");
  std::vector<std::string> command = take_child_command(arguments, flags);
  if (const std::optional<int> code = verb.parse(arguments)) return *code;
  if (command.empty()) return report_usage(verb.who(), "a command must follow --");
  if (concurrency < 1 || concurrency > recipes::job_batch_max)
    return report_usage(verb.who(), "--concurrency must be from 1 to 1000");
  const Result<LeaseTimes> times = lease.times();
  if (!times) return report_usage(verb.who(), times.error().message);
  const Result<std::optional<uint64_t>> max_jobs = verb.number("--max-jobs");
  if (!max_jobs) return report_usage(verb.who(), max_jobs.error().message);

  JobCommand handler(verb, std::move(command), times->grace);
  options.concurrency = static_cast<uint32_t>(concurrency);
  options.ttl = times->ttl;
  options.grace = times->grace + seconds(5);  // by then the command has been killed
  options.max_jobs = *max_jobs;
  options.on_end = [&](const recipes::Job& job, std::string_view state, std::string_view error) {
    handler.report(job, state, error);
  };
  options.on_problem = [&](const Error& error) {
    fmt::print(stderr, "{}: {}; trying again\n", verb.who(), error.message);
  };
  Signals signals;
  const Signals::Listener listener(signals, [&](int signal) { handler.hear(signal); });
  const recipes::QueueWorker worker(
      verb.queue(), [&](const recipes::Job& job) { return handler.handle(job); }, options);
  const Result<void> worked = worker.run(handler.stop());
  return worked ? handler.exit_code() : verb.failed(worked.error());
}

}  // namespace coterie::cli
