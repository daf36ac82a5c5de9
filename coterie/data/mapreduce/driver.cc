// See driver.h.
#include "coterie/data/mapreduce/driver.h"

#include <cstdlib>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/data/mapreduce/fingerprint.h"
#include "coterie/data/mapreduce/job_folder.h"
#include "coterie/data/mapreduce/splits.h"
#include "coterie/data/mapreduce/task_loop.h"
#include "coterie/data/mapreduce/view_input.h"
#include "coterie/os/own_files.h"

namespace coterie::map_reduce {

namespace {

Result<std::unique_ptr<Engine>> engine_for(EngineOptions options, const std::string& run_folder) {
  if (options.program.empty()) {
    options.program =
        options.name == "local" ? os::own_program() : os::find_own_file("coterie-transfer");
  }
  if (options.program.empty())
    return fail(Fault::not_found, "cannot find the program coterie-transfer: see --program");
  if (options.name == "local" || options.name == "slurm") return process_engine(options);
  return launcher_engine(options, run_folder);
}

Result<std::vector<Split>> splits_of_files(const Request& request) {
  COTERIE_TRY(files, find_input_files(request.inputs));
  std::vector<Split> splits;
  for (const std::string& path : files) {
    if (request.stop.stop_requested()) return fail(Fault::refused, "interrupted");
    COTERIE_CHECK(split_file(path, request.split_bytes, request.raw, splits, request.encoding));
  }
  return splits;
}

class Driver {
 public:
  Driver(const Request& request, Journal* journal, JobFolder& folder, std::vector<Split> splits)
      : request_(request),
        job_(request.job),
        journal_(journal),
        folder_(folder),
        splits_(std::move(splits)) {}

  Result<Summary> run() {
    const bool resumes = journal_ != nullptr && !request_.restart && can_resume();
    if (!resumes) COTERIE_CHECK(begin());
    job_.maps = static_cast<uint32_t>(splits_.size());
    if (splits_.empty()) request_.say("the input is empty");
    TaskLoop loop(request_, job_, splits_, folder_.run(), journal_);
    if (resumes) {
      request_.say(fmt::format("resuming{}: {} of {} tasks are done",
                               revision_ ? fmt::format(" at revision {}", *revision_) : "",
                               loop.resume(), job_.maps + job_.reducers));
    }
    Result<Summary> summary = run_tasks(loop);
    has_progress_ = loop.tasks_done() > 0;
    if (!summary) return summary;
    summary->revision = revision_;
    // This also proves that the lock is still ours.
    if (journal_ != nullptr) COTERIE_CHECK(journal_->record("committing", "1"));
    COTERIE_CHECK(folder_.commit());
    return summary;
  }

  bool has_progress() const { return has_progress_; }

 private:
  bool reads_view() const { return !request_.view_prefixes.empty(); }

  std::string fingerprint() const {
    return fingerprint_of_programs(job_) + fingerprint_of_input(splits_, request_.view_prefixes);
  }

  Result<void> split_view() {
    splits_.clear();
    for (uint32_t part = 0; part < request_.view_parts; ++part) {
      size_t at = splits_.size();
      COTERIE_CHECK(split_file(folder_.run() + "/" + view_part_path(part), request_.split_bytes,
                               true, splits_));
      for (; at < splits_.size(); ++at) splits_[at].path = view_part_path(part);
    }
    return {};
  }

  bool can_resume() {
    const std::string recorded = journal_->found("fingerprint");
    if (recorded.empty()) return false;
    const bool has_input = !reads_view() || split_view();
    const std::string present = fingerprint();
    const size_t half = present.size() / 2;
    std::string_view change;
    if (!has_input || present != recorded) change = "the input has changed";
    if (present.substr(0, half) != recorded.substr(0, half))
      change = "the programs or their settings have changed";
    if (read_small_file(folder_.run() + "/fingerprint").value_or("") != recorded)
      change = "the job's files are gone";
    if (!change.empty()) request_.say(fmt::format("{} since the last run: starting over", change));
    if (reads_view()) revision_ = std::strtoull(journal_->found("revision").c_str(), nullptr, 10);
    return change.empty();
  }

  Result<void> begin() {
    COTERIE_CHECK(folder_.clear());
    if (reads_view()) {
      COTERIE_TRY(revision, copy_view(*request_.client, request_.view_prefixes, request_.view_parts,
                                      job_.line_bytes_max, folder_.run(), request_.stop));
      revision_ = revision;
      COTERIE_CHECK(split_view());
    }
    if (journal_ == nullptr) return {};
    // The journal first: the file says that the journal's tasks are those of this folder.
    const std::string present = fingerprint();
    COTERIE_CHECK(journal_->begin(present));
    if (revision_) COTERIE_CHECK(journal_->record("revision", std::to_string(*revision_)));
    return create_small_file(folder_.run() + "/fingerprint", present);
  }

  // The engine has ended when this returns.
  Result<Summary> run_tasks(TaskLoop& loop) {
    COTERIE_TRY(engine, engine_for(request_.engine, folder_.run()));
    return loop.run(*engine);
  }

  const Request& request_;
  Job job_;
  Journal* journal_;
  JobFolder& folder_;
  std::vector<Split> splits_;
  std::optional<uint64_t> revision_;
  bool has_progress_ = false;
};

// The folder first: the journal's records are what tells a later driver to clean up.
void clean_up(const Request& request, JobFolder& folder, const Journal* journal) {
  folder.remove();
  if (const Result<void> removed = journal != nullptr ? journal->remove() : Result<void>();
      !removed)
    request.say("the job's records stay in Coterie until they expire: " + removed.error().message);
}

}  // namespace

Result<Summary> run_job(const Request& request, Journal* journal) {
  const std::string& output = request.job.output;
  if (journal != nullptr && !journal->found("committing").empty() &&
      file_exists(output + "/_SUCCESS")) {  // the last driver has died just after its commit
    if (Result<JobFolder> left = JobFolder::take(output, true)) clean_up(request, *left, journal);
  }
  COTERIE_CHECK(check_output_is_free(output));
  COTERIE_TRY(splits, splits_of_files(request));
  if (journal != nullptr) COTERIE_CHECK(journal->check_lock());
  COTERIE_TRY(folder, JobFolder::take(output, journal != nullptr));
  Driver driver(request, journal, folder, std::move(splits));
  Result<Summary> summary = driver.run();
  if (!summary && !file_exists(folder.run())) {  // which has shown as some missing file
    return fail(Fault::refused, "LOST another driver has taken over, or somebody has removed " +
                                    readable(folder.path(), 1'000));
  }
  if (!summary && journal != nullptr) {
    COTERIE_CHECK(journal->check_lock());
    if (driver.has_progress()) {
      request.say(fmt::format("the finished tasks are kept in {}: the same command resumes the job",
                              readable(folder.path(), 1'000)));
      return summary;
    }
  }
  clean_up(request, folder, journal);
  return summary;
}

}  // namespace coterie::map_reduce
