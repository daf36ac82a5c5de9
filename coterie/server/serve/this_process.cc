// See this_process.h.
#include "coterie/server/serve/this_process.h"

#include <chrono>
#include <filesystem>
#include <thread>

#include <sys/resource.h>
#include <sys/utsname.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/serve/memory/process_memory.h"

namespace coterie::server {

namespace {

ProcessorTime processor_time(int whose) {
  rusage usage{};
  ::getrusage(whose, &usage);
  const auto duration = [](timeval time) {
    return seconds(time.tv_sec) + microseconds(time.tv_usec);
  };
  return {duration(usage.ru_stime), duration(usage.ru_utime)};
}

}  // namespace

ThisProcess::ThisProcess(world::NetWorld& world, std::function<void()> stop)
    : world_(world), stop_(std::move(stop)) {
  if (utsname system{}; ::uname(&system) == 0)
    constant_.system = std::string(system.sysname) + " " + system.release + " " + system.machine;
  std::error_code unknown;
  constant_.executable =
      readable(std::filesystem::read_symlink("/proc/self/exe", unknown).string());
  ProcessMemory::return_unused_in_background();
  constant_.startup_bytes = ProcessMemory().use().allocated_bytes;
}

Instant ThisProcess::monotonic() const { return world::monotonic_now(); }

int64_t ThisProcess::wall_microseconds() const {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1);
}

void ThisProcess::want_turn_at(Instant when) {
  world_.cancel(timer_);
  timer_ = world_.call_at(when, [this] { world_.want_turn(); });
}

ProcessFacts ThisProcess::facts() const {
  ProcessFacts facts = constant_;
  facts.main_thread = processor_time(RUSAGE_THREAD);
  facts.all_threads = processor_time(RUSAGE_SELF);
  facts.children = processor_time(RUSAGE_CHILDREN);
  ProcessMemory::add_allocator_facts(facts);
  return facts;
}

std::string ThisProcess::allocator_report() const { return ProcessMemory::allocator_report(); }

void ThisProcess::return_unused_memory() { ProcessMemory::return_unused(); }

void ThisProcess::sleep(Duration duration) {
  std::this_thread::sleep_for(std::chrono::nanoseconds(duration.ns));
}

// Like a signal, it is taken between the commands of clients.
bool ThisProcess::shut_down(bool at_once) {
  world_.call_at(monotonic(), [this, at_once] {
    stop_();
    if (at_once) stop_();
  });
  return true;
}

}  // namespace coterie::server
