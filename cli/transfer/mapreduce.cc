// coterie mapreduce: runs any programs as mappers and reducers (docs/data/mapreduce.md).
#include <csignal>
#include <cstdio>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/operate/progress.h"
#include "cli/recipes/report.h"
#include "cli/recipes/signals.h"
#include "cli/subcommands.h"
#include "cli/transfer/mapreduce_flags.h"
#include "coterie/base/text/readable.h"
#include "coterie/data/mapreduce/driver.h"
#include "coterie/data/mapreduce/task.h"

namespace coterie::cli {

namespace {

constexpr const char* mapreduce_name = "coterie mapreduce";

int run_mapreduce_task(const std::string& folder) {
  const Result<void> done = map_reduce::run_attempt(folder);
  if (done) return exit_done;
  fmt::print(stderr, "{}\n", done.error().message);
  return done.error().fault == Fault::no_space ? map_reduce::task_exit_no_space : exit_no;
}

void print_job_as_json(const std::string& output, const map_reduce::Summary& job, Duration time) {
  std::string counters;
  for (size_t at = 0; at < job.counters.size(); ++at) {
    const map_reduce::Counter& counter = job.counters[at];
    const bool opens_group = at == 0 || job.counters[at - 1].group != counter.group;
    if (at > 0) counters += opens_group ? "}," : ",";
    if (opens_group) counters += json_of_bytes(counter.group) + ":{";
    counters += fmt::format("{}:{}", json_of_bytes(counter.name), counter.value);
  }
  if (!counters.empty()) counters += '}';
  fmt::print(R"({{"output":{},"seconds":{:.3f},"maps":{},"reducers":{},"resumed":{},"retried":{},)"
             R"("backups":{},"input_lines":{},"map_output_lines":{},"reduce_input_lines":{},)"
             R"("output_lines":{},"output_bytes":{},"revision":{},"counters":{{{}}}}})"
             "\n",
             json_of_bytes(output), time.seconds(), job.maps, job.reducers, job.resumed,
             job.retried, job.backups, job.input_lines, job.map_output_lines,
             job.reduce_input_lines, job.output_lines, job.output_bytes,
             job.revision ? std::to_string(*job.revision) : "null", counters);
}

void print_job(const std::string& output, const map_reduce::Summary& job, Duration time) {
  fmt::print("wrote {} in {}\n", readable(output, 1'000), in_tenths_of_seconds(time));
  if (job.revision) fmt::print("view:   revision {}\n", *job.revision);
  fmt::print("tasks:  {} map, {} reduce; {} resumed, {} retried, {} second copies\n", job.maps,
             job.reducers, job.resumed, job.retried, job.backups);
  fmt::print("lines:  {} read, {} from the mappers, {} to the reducers, {} written\n",
             job.input_lines, job.map_output_lines, job.reduce_input_lines, job.output_lines);
  for (const map_reduce::Counter& counter : job.counters) {
    fmt::print("counter {}, {}: {}\n", readable(counter.group), readable(counter.name),
               counter.value);
  }
}

struct JobEnd {
  Result<map_reduce::Summary> summary;
  bool is_of_cluster = false;  // the error is the cluster's answer to taking the lock
};

// The lock is released when this returns.
JobEnd run_job_with_lock(const map_reduce::Request& request, Duration lease) {
  Result<map_reduce::Journal> journal = map_reduce::Journal::open(
      *request.client, request.job.output, lease, request.stop, request.say);
  if (!journal) return {std::unexpected(journal.error()), true};
  return {map_reduce::run_job(request, &*journal)};
}

int report_job_failure(const JobEnd& end, bool json) {
  const Error& error = end.summary.error();
  if (end.is_of_cluster || recipes::has_code(error, "LOST") || error.fault == Fault::timed_out)
    return report_recipe_error(mapreduce_name, error, json);
  return report_failure(mapreduce_name, error, json);
}

}  // namespace

int run_mapreduce(Arguments arguments) {
  if (arguments.size() == 2 && arguments[0] == "task") return run_mapreduce_task(arguments[1]);
  Flags flags(mapreduce_name,
              "Runs any programs as mappers and reducers, as Hadoop Streaming does: on this "
              "machine, or on Dask, Spark or Slurm.");
  MapReduceFlags given(flags);
  ClusterFlags cluster(flags);
  if (const std::optional<int> code = flags.parse(arguments)) return *code;
  Result<map_reduce::Request> request = given.request();
  if (!request) return report_usage(mapreduce_name, request.error().message);
  const Result<Duration> lease = given.lease();
  if (!lease) return report_usage(mapreduce_name, lease.error().message);
  const bool has_url = flags.given("--url") || !inherited_url().empty();
  if (!has_url) flags.warn_unused({"--lease", "--restart"}, "without --url");
  if (request->view_prefixes.empty()) flags.warn_unused({"--view-parts"}, "without --view");
  if (has_url || !request->view_prefixes.empty()) {
    const auto urls = cluster.urls();
    Result<client::Client> client = urls ? cluster.client(*urls) : std::unexpected(urls.error());
    if (!client) return report_connection_flags(mapreduce_name, client.error(), cluster.json());
    request->client = *std::move(client);
  } else {
    warn_of_connection_flags(flags, "without --url");
  }

  std::signal(SIGCHLD, SIG_DFL);
  std::signal(SIGXFSZ, SIG_IGN);
  Signals signals;
  Progress progress(mapreduce_name);
  request->stop = signals.stop();
  request->show = [&progress](const std::string& text) { progress.show(text); };
  request->say = [&progress](const std::string& text) {
    progress.clear();
    std::fputs(fmt::format("{}: {}\n", mapreduce_name, text).c_str(), stderr);
  };
  const Instant began = client::now();
  const JobEnd end = has_url ? run_job_with_lock(*request, *lease)
                             : JobEnd{map_reduce::run_job(*request, nullptr)};
  progress.clear();
  if (!end.summary && signals.received() != 0) return signals.end_like_signal();
  if (!end.summary) return report_job_failure(end, cluster.json());
  (cluster.json() ? print_job_as_json : print_job)(request->job.output, *end.summary,
                                                   client::now() - began);
  return exit_done;
}

}  // namespace coterie::cli
