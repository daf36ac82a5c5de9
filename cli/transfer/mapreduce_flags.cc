// See mapreduce_flags.h.
#include "cli/transfer/mapreduce_flags.h"

#include <filesystem>

#include <fmt/format.h>

#include "cli/common/in_context.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"
#include "coterie/data/mapreduce/environment.h"
#include "coterie/data/mapreduce/job_folder.h"

namespace coterie::cli {

namespace {

// "4096", "64K", "128 MB", "1GiB". The units are powers of 1024, as for sort.
Result<uint64_t> size_of_flag(std::string_view flag, const std::string& text, uint64_t least,
                              uint64_t most, std::string_view range) {
  const std::string lower = in_lower_case(without_blanks(text));
  std::string_view digits = lower;
  if (digits.ends_with('b')) digits.remove_suffix(digits.ends_with("ib") ? 2 : 1);
  const size_t unit = digits.empty() ? digits.npos : std::string_view("kmgt").find(digits.back());
  const size_t shift = unit == digits.npos ? 0 : 10 * (unit + 1);
  if (shift > 0) digits.remove_suffix(1);
  const Result<uint64_t> number = read_whole_number(without_blanks(digits));
  if (number && *number <= most >> shift && *number << shift >= least) return *number << shift;
  return fail(Fault::invalid,
              fmt::format("{} takes a size from {}, not '{}'", flag, range, readable(text)));
}

Result<Duration> time_of_flag(std::string_view flag, const std::string& text) {
  if (text == "0") return Duration{};
  return in_context(flag, read_duration(text));
}

std::string first_without_name(const std::vector<std::string>& settings) {
  for (const std::string& setting : settings) {
    if (setting.find('=') == setting.npos || setting.front() == '=')
      return "'" + readable(setting) + "'";
  }
  return "";
}

}  // namespace

MapReduceFlags::MapReduceFlags(Flags& flags) : flags_(flags) {
  add_job_flags(flags);
  add_engine_flags(flags);
  flags.number("--attempts", "N", attempts_, "how often a task may fail before the job does");
  flags.text("--timeout", "TIME", timeout_,
             "stop an attempt that has not read, written or reported for this long; 0: never");
  flags.text("--backup-after", "TIME", backup_after_,
             "start a second copy of a slow task after this time at the earliest; 0: never");
  flags.text("--lease", "TIME", lease_, "with --url: how long a dead driver keeps the job's lock");
  flags.on("--restart", given_.restart, "with --url: start over instead of resuming");
  flags.epilogue(
      "Without --url or $COTERIE_URL no server is needed, and the job cannot be resumed.\n"
      "Exit codes: 0 the output is complete; 1 a program has failed, or the output exists; 65 bad "
      "input; 66 no such input; 69 the engine or the cluster does not answer; 73 the disk is full; "
      "75 another driver runs the job; 80 the lock was lost.");
}

void MapReduceFlags::add_job_flags(Flags& flags) {
  flags.texts("--input", "PATH", given_.inputs,
              "files, folders or patterns such as 'logs/*'; text or gzip");
  flags.repeated("--view", "PREFIX", given_.view_prefixes,
                 "read the keys with this prefix at one revision instead, as key, tab, value");
  flags.text("--output", "DIR", given_.job.output, "the folder to create; it must not exist");
  flags.text("--mapper", "CMD", given_.job.mapper,
             "a shell command that reads lines, and prints key, tab, value");
  flags.text("--reducer", "CMD", given_.job.reducer,
             "reads those lines, sorted by key; without it, the mappers' output is the result");
  flags.text("--combiner", "CMD", given_.job.combiner,
             "reduces the sorted output of each map task, before the reducers get it");
  flags.number("--reducers", "N", reducers_, "the number of reduce tasks, and so of output files");
  flags.repeated("--env", "NAME=VALUE", given_.job.environment, "a variable for the programs");
  flags.text("--memory", "SIZE", memory_, "for sorting, in each task");
  flags.text("--split-size", "SIZE", split_size_, "how much of a file each map task reads");
  flags.text("--max-line", "SIZE", max_line_, "refuse lines that are longer");
  flags.text("--encoding", "NAME", given_.encoding,
             "convert files without a byte order mark from this encoding to UTF-8");
  flags.on("--raw", given_.raw, "pass the input's bytes unchanged: do not unpack or convert them");
  flags.number("--view-parts", "N", view_parts_, "into how many parts the view is divided");
}

void MapReduceFlags::add_engine_flags(Flags& flags) {
  map_reduce::EngineOptions& engine = given_.engine;
  flags.choice("--engine", {"local", "dask", "spark", "slurm"}, engine.name, "what runs the tasks");
  flags.number("--workers", "N", workers_,
               "tasks at a time; 0: one for each processor of the engine, and 16 for Slurm");
  flags.text("--address", "ADDRESS", engine.address,
             "Dask's scheduler or Spark's master; without it, they run on this machine");
  flags.repeated("--engine-option", "OPTION", engine.options,
                 "NAME=VALUE for Dask or Spark, or an argument of srun: "
                 "--engine-option=--partition=short");
  flags.text("--python", "PROGRAM", engine.python, "the Python that has Dask or Spark");
  flags.text("--program", "PATH", engine.program,
             "coterie on the workers, if it is not where it is on this machine");
}

std::string MapReduceFlags::mistake_in_job() const {
  const map_reduce::Job& job = given_.job;
  if (given_.inputs.empty() == given_.view_prefixes.empty())
    return "give either --input with files, or --view with a prefix of keys";
  if (!given_.encoding.empty() && (given_.raw || given_.inputs.empty()))
    return "--encoding would convert nothing: leave it out with --raw or --view";
  if (const auto known = decode_text("", {given_.encoding}); !known) return known.error().message;
  if (job.output.empty()) return "--output is needed: the folder to create";
  if (without_blanks(job.mapper).empty()) return "--mapper is needed: a command, such as cat";
  // An unset variable in a script must not turn the job into another.
  if (flags_.given("--reducer") && without_blanks(job.reducer).empty()) return "--reducer is empty";
  if (flags_.given("--combiner") && without_blanks(job.combiner).empty())
    return "--combiner is empty";
  if (reducers_ > map_reduce::reducers_max)
    return fmt::format("--reducers is at most {}", map_reduce::reducers_max);
  if (reducers_ == 0 && !job.reducer.empty()) return "with --reducers 0, --reducer would not run";
  if (job.reducer.empty() &&
      ((flags_.given("--reducers") && reducers_ > 0) || !job.combiner.empty()))
    return "--reducers and --combiner need --reducer; cat passes the sorted lines on";
  if (view_parts_ < 1 || view_parts_ > 1'024) return "--view-parts is from 1 to 1024";
  if (attempts_ < 1 || attempts_ > 1'000) return "--attempts is from 1 to 1000";
  const std::string wrong = first_without_name(job.environment);
  return wrong.empty() ? "" : "--env takes NAME=VALUE, not " + wrong;
}

std::string MapReduceFlags::mistake_in_engine() const {
  const map_reduce::EngineOptions& engine = given_.engine;
  const bool is_of_python = engine.name == "dask" || engine.name == "spark";
  if (workers_ > 1'000) return "--workers is at most 1000";
  if (!is_of_python && (!engine.address.empty() || flags_.given("--python")))
    return "--address and --python need --engine dask or --engine spark";
  if (engine.name == "local" && !engine.options.empty()) return "--engine-option needs --engine";
  const std::string wrong = is_of_python ? first_without_name(engine.options) : "";
  return wrong.empty() ? "" : "--engine-option takes NAME=VALUE, not " + wrong;
}

Result<map_reduce::Request> MapReduceFlags::request() const {
  for (const std::string& mistake : {mistake_in_job(), mistake_in_engine()}) {
    if (!mistake.empty()) return fail(Fault::invalid, mistake);
  }
  COTERIE_TRY(memory, size_of_flag("--memory", memory_, 64 << 10, 16ull << 30, "64K to 16G"));
  COTERIE_TRY(split, size_of_flag("--split-size", split_size_, 1 << 10, 1ull << 40, "1K to 1T"));
  COTERIE_TRY(line, size_of_flag("--max-line", max_line_, 1 << 10, 1ull << 30, "1K to 1G"));
  COTERIE_TRY(timeout, time_of_flag("--timeout", timeout_));
  COTERIE_TRY(backup_after, time_of_flag("--backup-after", backup_after_));
  if (timeout != Duration{} && timeout < seconds(1))
    return fail(Fault::invalid, "--timeout is at least 1s, or 0 for none");
  map_reduce::Request request = given_;
  request.split_bytes = split;
  request.view_parts = static_cast<uint32_t>(view_parts_);
  request.policy = {static_cast<uint32_t>(attempts_), timeout, backup_after};
  request.engine.workers = static_cast<uint32_t>(workers_);
  map_reduce::Job& job = request.job;
  job.reducers = job.reducer.empty() ? 0 : static_cast<uint32_t>(reducers_);
  job.memory_bytes = memory;
  job.line_bytes_max = line;
  job.output = map_reduce::output_path(job.output);
  std::error_code error;
  job.directory = std::filesystem::current_path(error);
  const std::vector<std::string> locale = map_reduce::own_locale();
  job.environment.insert(job.environment.begin(), locale.begin(), locale.end());
  return request;
}

Result<Duration> MapReduceFlags::lease() const {
  COTERIE_TRY(time, time_of_flag("--lease", lease_));
  if (time < seconds(1) || time > seconds(3'600))
    return fail(Fault::invalid, "--lease is from 1s to 1h");
  return time;
}

}  // namespace coterie::cli
