// See real.h.
#include "coterie/course/labs/26-coupling/real.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <thread>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/worker.h"
#include "coterie/course/labs/26-coupling/real_counters.h"

namespace coterie::labs::coupled {

namespace {

constexpr size_t workers_max = 8;
constexpr uint64_t before_crash = 10;  // increments

struct Way {
  const char* name;
  std::function<NewCounter(size_t workers, Duration patience)> make;
};

std::vector<Way> all_ways(real::Cluster& cluster) {
  return {{"atomic", [](size_t, Duration) { return atomic_counter(); }},
          {"mutex", [](size_t, Duration patience) { return mutex_counter(false, patience); }},
          {"robust mutex", [](size_t, Duration patience) { return mutex_counter(true, patience); }},
          {"threads, queues", [](size_t workers, Duration) { return queue_counter(workers); }},
          {"Unix socket",
           [](size_t workers, Duration) { return socket_counter(workers, real::unix_pair); }},
          {"loopback TCP",
           [](size_t workers, Duration) { return socket_counter(workers, real::tcp_pair); }},
          {"Raft, 3 nodes", [&cluster](size_t, Duration) { return raft_counter(cluster); }}};
}

using Body = std::function<Result<void>(size_t worker)>;

Result<void> run_threads(Counter& counter, size_t workers, const Body& body) {
  std::thread([&counter] { counter.serve(); }).detach();  // ends with the process
  std::vector<Result<void>> results(workers);
  std::vector<std::thread> threads(workers);
  for (size_t i = 0; i < workers; ++i) threads[i] = std::thread([&, i] { results[i] = body(i); });
  for (std::thread& thread : threads) thread.join();
  for (const Result<void>& result : results)
    if (!result) return result;
  return {};
}

// A process for each worker, or one for all if they are threads.
Result<std::vector<real::Worker>> start_workers(Counter& counter, size_t workers,
                                                const Body& body) {
  std::vector<real::Worker> processes;
  const bool threads = counter.needs_threads();
  for (size_t i = 0; i < (threads ? 1 : workers); ++i) {
    const auto run = [&] { return threads ? run_threads(counter, workers, body) : body(i); };
    COTERIE_TRY(started, real::Worker::start(run));
    processes.push_back(std::move(started));
  }
  return processes;
}

// What the workers tell their parent, each in cache lines of its own.
struct Progress {
  struct alignas(128) OfWorker {
    std::atomic<uint64_t> increments = 0;
    uint64_t last_value = 0;
  };
  std::array<OfWorker, workers_max> workers;
  std::atomic<bool> stop = false;

  uint64_t increments() const {
    uint64_t sum = 0;
    for (const OfWorker& worker : workers) sum += worker.increments;
    return sum;
  }
};

// Increments a second in the next 20 ms, or until there is one.
Result<double> sample_rate(const Progress& progress) {
  const real::Stopwatch watch;
  const uint64_t before = progress.increments();
  while (watch.elapsed() < real::patience) {
    usleep(20'000);
    if (const uint64_t done = progress.increments() - before; done > 0)
      return static_cast<double>(done) / watch.seconds();
  }
  return fail(Fault::timed_out, "the workers have stopped counting");
}

Result<double> rate_of(const Way& way, size_t workers, uint64_t& wrong) {
  COTERIE_TRY(counter, way.make(workers, real::patience));
  COTERIE_TRY(progress, real::shared_memory<Progress>());
  const auto count = [&](size_t worker) -> Result<void> {
    Progress::OfWorker& own = progress->workers[worker];
    for (uint64_t done = 1; !progress->stop; ++done) {
      COTERIE_TRY(value, counter->increment(worker, false));
      own.last_value = value;
      own.increments.store(done, std::memory_order_relaxed);
    }
    return {};
  };
  COTERIE_TRY(processes, start_workers(*counter, workers, count));
  COTERIE_TRY(rate, real::repeat([&] { return sample_rate(*progress); }));
  progress->stop = true;
  for (real::Worker& one : processes) COTERIE_CHECK(one.wait());
  uint64_t value = 0;
  for (const Progress::OfWorker& worker : progress->workers)
    value = std::max(value, worker.last_value);
  wrong += value == progress->increments() ? 0 : 1;
  return rate.median;
}

// Worker 0 dies in an increment. When it is gone, worker 1 tries one.
Result<std::string> after_worker_dies(const Way& way, uint64_t& wrong) {
  COTERIE_TRY(counter, way.make(2, milliseconds(200)));
  COTERIE_TRY(pair, real::unix_pair());
  const auto body = [&](size_t worker) -> Result<void> {
    if (worker == 0) {
      for (uint64_t done = 0;; ++done) COTERIE_CHECK(counter->increment(0, done == before_crash));
    }
    COTERIE_CHECK(pair.server.receive_value<char>());
    return pair.server.send_value(counter->increment(1, false).value_or(0));
  };
  COTERIE_TRY(processes, start_workers(*counter, 2, body));
  pair.server.close();
  static_cast<void>(processes.front().wait());  // it was killed
  if (!pair.client.send("!")) return "all die";
  COTERIE_TRY(value, pair.client.receive_value<uint64_t>());
  if (value == 0) return "all hang";
  // The increment of the dead worker may have been counted or not.
  wrong += value == before_crash + 1 || value == before_crash + 2 ? 0 : 1;
  return "the others go on";
}

Result<std::string> after_server_dies(const Way& way, uint64_t& wrong) {
  COTERIE_TRY(counter, way.make(1, real::patience));
  if (counter->needs_threads()) return "-";
  for (uint64_t i = 0; i < before_crash; ++i) COTERIE_CHECK(counter->increment(0, false));
  if (!counter->kill_server()) return "-";
  const real::Stopwatch watch;
  const Result<uint64_t> value = counter->increment(0, false);
  if (!value) return "all fail, the count is lost";
  wrong += *value == before_crash + 1 ? 0 : 1;
  return "all go on after " + lab::rounded_time(watch.seconds());
}

Result<void> measure_ways(const lab::Setup& setup, lab::Outcome& outcome) {
  COTERIE_TRY(cluster, real::Cluster::start());
  lab::Table rates{fmt::format("Measured: increments a millisecond ({})", real::machine_text()),
                   {"", "one takes", "1 worker", "2", "4", "8"}};
  lab::Table crashes{"Measured: kill -9 at the worst moment",
                     {"", "of a worker", "of the server or leader"}};
  picture::Plot plot{"", {}, {"an increment takes", "nanoseconds", true}, {{"one worker"}}, {}};
  std::vector<picture::PlotPoint>& points = plot.curves[0].points;
  uint64_t wrong = 0;
  const std::vector<Way> ways = all_ways(*cluster);
  for (const Way& way : ways) {
    setup.at(static_cast<double>(points.size()) / static_cast<double>(ways.size()));
    COTERIE_TRY(alone, rate_of(way, 1, wrong));
    points.push_back({static_cast<double>(points.size()), 1e9 / alone});
    plot.x.names.emplace_back(way.name);
    rates.lines.push_back(
        {way.name, lab::rounded_time(1 / alone), lab::rounded_number(alone / 1e3)});
    for (size_t workers = 2; workers <= workers_max; workers *= 2) {
      COTERIE_TRY(rate, rate_of(way, workers, wrong));
      rates.lines.back().push_back(lab::rounded_number(rate / 1e3));
    }
    COTERIE_TRY(worker, after_worker_dies(way, wrong));
    COTERIE_TRY(server, after_server_dies(way, wrong));
    crashes.lines.push_back({way.name, worker, server});
  }
  plot.title =
      fmt::format("On this machine an increment through Raft takes as long as {} atomic ones",
                  lab::rounded_number(points.back().y / points.front().y));
  outcome.plots.push_back(std::move(plot));
  outcome.tables.insert(outcome.tables.end(), {rates, crashes});
  outcome.rows.push_back(
      real::none_row("real counters with a wrong value", wrong, "also after a crash"));
  return {};
}

}  // namespace

void measure(const lab::Setup& setup, lab::Outcome& outcome) {
  if (const auto done = measure_ways(setup, outcome); !done)
    outcome.rows.push_back(real::failure_row(done.error()));
}

}  // namespace coterie::labs::coupled
