// See task.h.
#include "coterie/data/mapreduce/task.h"

#include <algorithm>
#include <condition_variable>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <thread>

#include <fmt/format.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "coterie/base/crc32c.h"
#include "coterie/base/text/readable.h"
#include "coterie/data/mapreduce/environment.h"
#include "coterie/data/mapreduce/program.h"
#include "coterie/data/mapreduce/sorter.h"
#include "coterie/data/mapreduce/splits.h"

namespace coterie::map_reduce {

namespace {

// A part of the job's output.
class PartWriter : public Sink {
 public:
  PartWriter(File file, Report& report) : file_(std::move(file)), report_(report) {}

  Result<void> take(std::string_view piece) override {
    report_.lines_out += static_cast<uint64_t>(std::count(piece.begin(), piece.end(), '\n'));
    report_.output_crc = crc32c(piece, report_.output_crc);
    if (!piece.empty()) inside_line_ = piece.back() != '\n';
    return file_.write(piece);
  }

  Result<void> finish() {
    if (inside_line_) COTERIE_CHECK(take("\n"));
    COTERIE_CHECK(file_.sync());
    return file_.close();
  }

 private:
  File file_;
  Report& report_;
  bool inside_line_ = false;
};

class TaskRun {
 public:
  TaskRun(const Ticket& ticket, const std::string& folder, const std::string& run_folder,
          const GuardedGroup& group, Reporter& reporter)
      : ticket_(ticket),
        job_(ticket.job),
        run_folder_(run_folder),
        output_(folder + "/output"),
        group_(group),
        reporter_(reporter),
        workspace_{folder, job_.memory_bytes, job_.line_bytes_max, &reporter.activity()} {}

  Report run() {
    const Result<void> done = ticket_.task < job_.maps ? map() : reduce();
    report_.standard_error = reporter_.other_text();
    if (done) {
      std::error_code error;
      report_.end = Report::End::done;
      report_.counters = reporter_.counters();
      report_.output_bytes = std::filesystem::file_size(output_, error);
      return report_;
    }
    report_.message = done.error().message;
    if (done.error().fault == Fault::invalid) report_.end = Report::End::bad_input;
    if (done.error().fault == Fault::no_space) report_.end = Report::End::no_space;
    if (!report_.lost_maps.empty()) report_.end = Report::End::lost_maps;
    return report_;
  }

 private:
  std::string input_path() const { return std::filesystem::path(run_folder_) / ticket_.split.path; }

  Result<void> filter(std::string role, const std::string& command, Source& input, Sink& output) {
    return run_program({std::move(role), command, environment_of_programs(ticket_, input_path())},
                       group_, input, output, reporter_);
  }

  Result<void> write_part(std::string role, const std::string& command, Source& input) {
    COTERIE_TRY(file, File::create(output_));
    PartWriter part(std::move(file), report_);
    COTERIE_CHECK(filter(std::move(role), command, input, part));
    report_.lines_in = input.lines();
    return part.finish();
  }

  Result<void> map() {
    COTERIE_TRY(input, SplitReader::open(input_path(), ticket_.split, job_.line_bytes_max));
    if (job_.reducers == 0) return write_part("mapper", job_.mapper, *input);
    const bool combines = !job_.combiner.empty();
    Sorter sorter(workspace_, combines ? 1 : job_.reducers, "the mapper's output");
    COTERIE_CHECK(filter("mapper", job_.mapper, *input, sorter));
    const std::string sorted = combines ? workspace_.new_path() : output_;
    COTERIE_CHECK(sorter.finish(sorted));
    report_.lines_in = input->lines();
    report_.lines_out = sorter.lines();
    return combines ? combine(sorted) : Result<void>();
  }

  // Once, for all that the mapper has printed. For each spill, its input would depend on the memory.
  Result<void> combine(const std::string& sorted) {
    Merge merge(workspace_, {sorted}, 0, 1);
    COTERIE_CHECK(merge.open());
    MergedText input(merge);
    Sorter sorter(workspace_, job_.reducers, "the combiner's output");
    if (report_.lines_out > 0) COTERIE_CHECK(filter("combiner", job_.combiner, input, sorter));
    return sorter.finish(output_);
  }

  Result<void> reduce() {
    std::vector<std::string> runs;
    runs.reserve(job_.maps);
    for (uint32_t task = 0; task < job_.maps; ++task)
      runs.push_back(run_folder_ + "/" + task_output(job_, task));
    Merge merge(workspace_, std::move(runs), ticket_.task - job_.maps, job_.reducers);
    MergedText input(merge);
    Result<void> done = merge.open();
    if (done) done = write_part("reducer", job_.reducer, input);
    report_.lost_maps = merge.lost();
    return done;
  }

  const Ticket& ticket_;
  const Job& job_;
  std::string run_folder_, output_;
  const GuardedGroup& group_;
  Reporter& reporter_;
  Workspace workspace_;
  Report report_;
};

// Shows the driver that the task lives, and ends the process when nobody wants its result any more.
void keep_in_touch(const std::stop_token& stop, const std::string& folder,
                   const std::string& run_folder, const Reporter& reporter) {
  constexpr std::chrono::milliseconds interval(250);
  constexpr int silent_rounds_max = 240;
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any never;
  std::string last_beat;
  for (int silent_rounds = 0; !stop.stop_requested(); ++silent_rounds) {
    const Result<void> shown = overwrite_file(folder + "/pulse", seal(reporter.pulse()));
    const Result<std::string> beat = read_small_file(run_folder + "/alive");
    if (beat && *beat != last_beat) {
      last_beat = *beat;
      silent_rounds = 0;
    }
    if ((!shown && shown.error().fault == Fault::not_found) ||
        (!beat && beat.error().fault == Fault::not_found) || silent_rounds > silent_rounds_max) {
      std::fputs("the driver has stopped this task, or shows no sign of life\n", stderr);
      ::_exit(1);
    }
    never.wait_for(lock, stop, interval, [] { return false; });
  }
}

Result<Ticket> read_ticket(const std::string& folder) {
  const Result<std::string> bytes = read_small_file(folder + "/ticket");
  if (!bytes) {
    return fail(Fault::io, bytes.error().message +
                               ". All workers must see the output's folder under the same path");
  }
  Result<Ticket> ticket = unseal<Ticket>(*bytes);
  if (!ticket)
    return fail(Fault::corrupt, "cannot use the task's ticket: " + ticket.error().message);
  return ticket;
}

}  // namespace

Result<void> run_attempt(const std::string& given_folder) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  std::signal(SIGCHLD, SIG_DFL);  // ignored, it would hide the programs' exit codes
  std::signal(SIGXFSZ, SIG_IGN);  // a limit on the size of files is then reported like a full disk
  std::error_code error;
  const std::filesystem::path folder = std::filesystem::absolute(given_folder, error);
  const std::string run_folder = folder.parent_path().parent_path();
  COTERIE_TRY(ticket, read_ticket(folder));
  // Dask and Spark start a task again by themselves when they lose its worker, which may still run.
  if (const Result<void> claimed = create_small_file(folder / "claim", ""); !claimed) {
    if (!file_exists(folder / "claim")) return claimed;
    return fail(Fault::refused, "the engine has lost the task's worker");
  }
  if (::chdir(ticket.job.directory.c_str()) != 0 && ::chdir(run_folder.c_str()) != 0)
    return file_error("enter", run_folder, errno);
  COTERIE_TRY(group, GuardedGroup::create());
  Reporter reporter;
  const std::jthread contact(
      [&](const std::stop_token& stop) { keep_in_touch(stop, folder, run_folder, reporter); });
  const Report report = TaskRun(ticket, folder, run_folder, group, reporter).run();
  return create_small_file(folder / "report", seal(report));
}

}  // namespace coterie::map_reduce
