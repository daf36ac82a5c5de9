// See process_memory.h.
#include "coterie/server/serve/process_memory.h"

#include <algorithm>
#include <charconv>
#include <string>

#include <fcntl.h>
#include <unistd.h>

#include "coterie/base/system_call.h"

// Of jemalloc; null where the program was linked without it.
extern "C" __attribute__((weak)) int mallctl(const char* name, void* old_value, size_t* old_bytes,
                                             void* new_value, size_t new_bytes) noexcept;
extern "C" __attribute__((weak)) void malloc_stats_print(void (*write)(void*, const char*),
                                                         void* to, const char* options) noexcept;
// Read by jemalloc. Without the first, a thread that frees 8 MiB in a row gives them back to the
// kernel itself, which holds up a turn for up to 20 ms after FLUSHALL. The second asks for huge
// pages (docs/decisions/0030-huge-pages.md).
extern "C" const char* const malloc_conf = "oversize_threshold:0,thp:always";

namespace coterie::server {

namespace {

constexpr Duration sample_interval = milliseconds(100);

uint64_t page_bytes() { return static_cast<uint64_t>(::sysconf(_SC_PAGESIZE)); }

// The second number of /proc/self/statm, in pages. 0 where there is no /proc.
uint64_t resident_bytes() {
  const int fd = system_call([] { return ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC); });
  if (fd < 0) return 0;
  char text[128];
  const ssize_t length = system_call([&] { return ::read(fd, text, sizeof text); });
  ::close(fd);
  const std::string_view all(text, static_cast<size_t>(std::max<ssize_t>(length, 0)));
  const size_t space = all.find(' ');
  uint64_t pages = 0;
  if (space != std::string_view::npos)
    std::from_chars(all.data() + space + 1, all.data() + all.size(), pages);
  return pages * page_bytes();
}

template <class T>
T ask_allocator(const char* name) {
  T value{};
  size_t size = sizeof value;
  return mallctl(name, &value, &size, nullptr, 0) == 0 ? value : T{};
}

template <class T>
void tell_allocator(const char* name, T value) {
  mallctl(name, nullptr, nullptr, &value, sizeof value);
}

uint64_t allocated_bytes() {
  if (mallctl == nullptr) return resident_bytes();
  tell_allocator("epoch", uint64_t{1});  // any value: the counts are brought up to date
  return ask_allocator<size_t>("stats.allocated");
}

}  // namespace

node::MemoryUse ProcessMemory::use() {
  node::MemoryUse use;
  use.allocated_bytes = allocated_bytes();
  use.allocated_peak_bytes = peak_bytes_ = std::max(peak_bytes_, use.allocated_bytes);
  use.resident_bytes = resident_bytes();
  use.machine_bytes = static_cast<uint64_t>(std::max(::sysconf(_SC_PHYS_PAGES), 0L)) * page_bytes();
  use.allocator = mallctl == nullptr ? "libc" : "jemalloc";
  return use;
}

void ProcessMemory::sample(Instant now) {
  if (now - sampled_ < sample_interval) return;
  sampled_ = now;
  peak_bytes_ = std::max(peak_bytes_, allocated_bytes());
}

void ProcessMemory::add_allocator_facts(ProcessFacts& facts) {
  if (mallctl == nullptr) return;
  facts.allocator_active_bytes = ask_allocator<size_t>("stats.active");
  facts.allocator_resident_bytes = ask_allocator<size_t>("stats.resident");
}

std::string ProcessMemory::allocator_report() {
  std::string report;
  const auto append = [](void* to, const char* text) { *static_cast<std::string*>(to) += text; };
  if (malloc_stats_print != nullptr) malloc_stats_print(append, &report, nullptr);
  return report;
}

void ProcessMemory::return_unused() {
  if (mallctl != nullptr) mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // all arenas
}

void ProcessMemory::return_unused_in_background() {
  if (mallctl == nullptr) return;
  constexpr ssize_t decay_ms = 3'000;
  tell_allocator("arena.0.dirty_decay_ms", decay_ms);  // that of the first thread
  tell_allocator("arenas.dirty_decay_ms", decay_ms);   // those to come
  tell_allocator("max_background_threads", size_t{1});
  tell_allocator("background_thread", true);
}

}  // namespace coterie::server
