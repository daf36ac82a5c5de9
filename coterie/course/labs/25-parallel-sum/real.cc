// See real.h.
#include "coterie/course/labs/25-parallel-sum/real.h"

#include <algorithm>
#include <array>
#include <system_error>
#include <thread>

#include <fmt/format.h>

#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/socket.h"
#include "coterie/course/lab_runner/real/worker.h"
#include "coterie/course/labs/02-scaling/laws.h"

namespace coterie::labs::summing {

namespace {

constexpr size_t workers_max = 8;

struct Job {
  uint64_t terms = 0;
  bool threads = false;
};

struct Timed {
  double loop_s = 0;
  std::vector<scale::Speedup> speedups;  // of 1 to workers_max
  uint64_t wrong = 0;                    // sums that differ from the loop's in any bit
};

Result<Timed> time_job(const Job& job, Split how) {
  double expected = 0;
  const auto plain_loop = [&]() -> Result<double> {
    const real::Stopwatch watch;
    expected = sum_of_roots({1, job.terms}).exact.value();
    return watch.seconds();
  };
  Timed timed;
  timed.loop_s = real::repeat(plain_loop)->median;
  for (size_t workers = 1; workers <= workers_max; ++workers) {
    const std::vector<Range> ranges = split(job.terms, workers, how);
    // The two take turns, since the speed of a processor changes within seconds.
    const auto speedup = [&]() -> Result<double> {
      const double loop_s = *plain_loop();
      const real::Stopwatch watch;
      COTERIE_TRY(sum, job.threads ? sum_by_threads(ranges) : sum_by_processes(ranges));
      timed.wrong += sum.exact.value() == expected ? 0 : 1;
      return loop_s / watch.seconds();
    };
    COTERIE_TRY(times, real::repeat(speedup));
    timed.speedups.push_back({static_cast<double>(workers), times.median});
  }
  return timed;
}

// Amdahl's law counts processors: workers beyond the cores would pass for a serial share.
std::string serial_share(std::vector<scale::Speedup> speedups) {
  speedups.resize(std::min(real::cores(), workers_max));
  if (speedups.size() < 2) return "-";
  return fmt::format("{:.0f} %", 100 * fit(scale::Law::Kind::amdahl, speedups).law.a);
}

}  // namespace

Result<Sum> sum_by_processes(const std::vector<Range>& ranges) {
  std::vector<real::Worker> workers;
  std::vector<real::Socket> results;
  for (const Range& range : ranges) {
    COTERIE_TRY(pair, real::unix_pair());
    COTERIE_TRY(worker,
                real::Worker::start([&] { return pair.server.send_value(sum_of_roots(range)); }));
    workers.push_back(std::move(worker));
    results.push_back(std::move(pair.client));
  }
  Sum total;
  for (const real::Socket& socket : results) {
    COTERIE_TRY(part, socket.receive_value<Sum>());
    total.add(part);
  }
  return total;
}

Result<Sum> sum_by_threads(const std::vector<Range>& ranges) {
  std::vector<Sum> parts(ranges.size());
  try {
    std::vector<std::jthread> threads(ranges.size());
    for (size_t i = 0; i < ranges.size(); ++i)
      threads[i] = std::jthread([&, i] { parts[i] = sum_of_roots(ranges[i]); });
  } catch (const std::system_error& error) {
    return fail(Fault::io, fmt::format("cannot start a thread: {}", error.what()));
  }
  return total_of(parts);
}

void measure(const lab::Setup& setup, Split how, lab::Outcome& outcome) {
  constexpr std::array<Job, 5> jobs = {
      {{100'000}, {1'000'000}, {4'000'000}, {10'000'000}, {1'000'000, true}}};
  lab::Table table{
      fmt::format("Measured: the speed-up of 1 to 8 processes ({})", real::machine_text()),
      {"terms", "plain loop", "1", "2", "3", "4", "5", "6", "7", "8", "serial share"}};
  picture::Plot plot{"", {"processes"}, {"speed-up", "", false, 0}, {}, {}};
  uint64_t wrong = 0;
  double best = 0;
  for (const Job& job : jobs) {
    setup.at(static_cast<double>(table.lines.size()) / jobs.size());
    const Result<Timed> timed = time_job(job, how);
    if (!timed) return outcome.rows.push_back(real::failure_row(timed.error()));
    wrong += timed->wrong;
    const std::string terms = lab::number_text(static_cast<double>(job.terms));
    std::vector<std::string> line = {job.threads ? terms + ", threads" : terms,
                                     lab::rounded_time(timed->loop_s)};
    picture::Curve curve{terms + " terms"};
    for (const scale::Speedup& speedup : timed->speedups) {
      line.push_back(fmt::format("{:.2f}", speedup.times));
      curve.points.push_back({speedup.machines, speedup.times});
      if (!job.threads) best = std::max(best, speedup.times);
    }
    line.push_back(serial_share(timed->speedups));
    table.lines.push_back(std::move(line));
    if (!job.threads) plot.curves.push_back(std::move(curve));
  }
  plot.title =
      fmt::format("On this machine ({}) the best speed-up is {:.1f}", real::machine_text(), best);
  outcome.plots.push_back(std::move(plot));
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(real::row(lab::counted("real sums that differ from the loop's", wrong, 0,
                                                "", "added exactly; all bits")));
}

}  // namespace coterie::labs::summing
