// Locks of real threads and processes. See lock.h.
#include <array>
#include <atomic>
#include <mutex>
#include <string>
#include <thread>

#include <fmt/format.h>
#include <sched.h>

#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/worker.h"
#include "coterie/course/labs/08-lost-update/lock.h"

namespace coterie::labs::lost {

namespace {

constexpr size_t workers = 4;
constexpr uint64_t additions = 20'000;  // by each of them, at least
constexpr uint64_t additions_most = 500'000;

struct Shared {
  std::atomic<uint64_t> count = 0;
  std::atomic<uint64_t> added = 0;  // what `count` should be
  std::atomic<size_t> done = 0;     // workers
  std::atomic<bool> begun = false;
};

// Reads, adds one, writes back, under the lock that it was given. In between the number becomes
// text and a number again, as in any client of a store: it is there that another gets in.
void add_one(Shared& shared, std::mutex& lock) {
  const std::lock_guard hold(lock);
  const std::string seen = std::to_string(shared.count.load(std::memory_order_relaxed));
  shared.count.store(std::stoull(seen) + 1, std::memory_order_relaxed);
}

// `in_company`: who is done early goes on until all are, so that nobody has the number for himself
// on a busy machine.
void work(Shared& shared, std::mutex& lock, bool in_company) {
  while (!shared.begun) sched_yield();
  uint64_t added = 0;
  for (; added < additions; ++added) add_one(shared, lock);
  shared.done += 1;
  for (; in_company && shared.done < workers && added < additions_most; ++added)
    add_one(shared, lock);
  shared.added += added;
}

double lost_percent(const Shared& shared) {
  const auto added = static_cast<double>(shared.added);
  return 100 * (added - static_cast<double>(shared.count)) / added;
}

Result<double> lost_by_threads() {
  Shared shared;
  std::mutex lock;
  std::array<std::thread, workers> threads;
  for (std::thread& one : threads) one = std::thread([&] { work(shared, lock, false); });
  shared.begun = true;
  for (std::thread& one : threads) one.join();
  return lost_percent(shared);
}

Result<double> lost_by_processes() {
  COTERIE_TRY(shared, real::shared_memory<Shared>());
  std::mutex lock;  // a copy for each process
  const auto body = [&]() -> Result<void> {
    work(*shared, lock, true);
    return {};
  };
  std::vector<real::Worker> processes;
  while (processes.size() < workers) {
    COTERIE_TRY(one, real::Worker::start(body));
    processes.push_back(std::move(one));
  }
  shared->begun = true;
  for (real::Worker& one : processes) COTERIE_CHECK(one.wait());
  return lost_percent(*shared);
}

lab::Row measured(std::string name, Result<double> (*lost)(), lab::Row::Claim claim, double bound) {
  const Result<real::Summary> all = real::repeat(lost);
  if (!all) return real::failure_row(all.error());
  return real::row(
      lab::bounded(std::move(name), claim, all->median, bound, "%",
                   fmt::format("median of {} runs, {:.0f} to {:.0f} %; {}", real::repetitions,
                               all->least, all->most, real::machine_text())));
}

}  // namespace

std::vector<lab::Row> measure_locks() {
  constexpr double one_lost = 100.0 / (workers * additions_most);
  return {measured("lost by 4 threads with one lock", lost_by_threads, lab::Row::Claim::at_most, 0),
          measured("lost by 4 processes, a lock each", lost_by_processes, lab::Row::Claim::at_least,
                   one_lost)};
}

}  // namespace coterie::labs::lost
