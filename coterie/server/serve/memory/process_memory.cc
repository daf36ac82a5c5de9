// See process_memory.h.
#include "coterie/server/serve/memory/process_memory.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/serve/memory/jemalloc.h"
#include "coterie/server/serve/memory/system_memory.h"

// Read by jemalloc. Without the first, a thread that frees 8 MiB in a row gives them back to the
// kernel itself, which holds up a turn for up to 20 ms after FLUSHALL. The second asks for huge
// pages (docs/internals/profiles.md#huge-pages). Without the third, helper threads would get arenas of their
// own, which take megabytes each and never give their addresses back.
const char* malloc_conf = "oversize_threshold:0,thp:always,narenas:1";

namespace coterie::server {

namespace {

constexpr Duration sample_interval = milliseconds(100);

}  // namespace

uint64_t ProcessMemory::allocated_bytes() {
  if (!has_jemalloc()) return process_size().resident;
  tell_jemalloc("epoch", uint64_t{1});  // any value: the counts are brought up to date
  return ask_jemalloc<size_t>("stats.allocated");
}

node::MemoryUse ProcessMemory::use() {
  node::MemoryUse use;
  use.allocated_bytes = allocated_bytes();
  use.allocated_peak_bytes = peak_bytes_ = std::max(peak_bytes_, use.allocated_bytes);
  use.resident_bytes = process_size().resident;
  use.machine_bytes = machine_bytes();
  use.allocator = has_jemalloc() ? "jemalloc" : "libc";
  return use;
}

void ProcessMemory::sample(Instant now) {
  if (now - sampled_ < sample_interval) return;
  sampled_ = now;
  peak_bytes_ = std::max(peak_bytes_, allocated_bytes());
}

void ProcessMemory::add_allocator_facts(ProcessFacts& facts) {
  facts.allocator_active_bytes = ask_jemalloc<size_t>("stats.active");
  facts.allocator_resident_bytes = ask_jemalloc<size_t>("stats.resident");
  facts.allocator_failed_calls = failed_calls();
}

std::string ProcessMemory::failed_calls() {
  return fmt::to_string(fmt::join(failed_jemalloc_calls(), " "));
}

std::string ProcessMemory::allocator_report() {
  std::string report;
  const auto append = [](void* to, const char* text) { *static_cast<std::string*>(to) += text; };
  if (has_jemalloc()) malloc_stats_print(append, &report, nullptr);
  return report;
}

void ProcessMemory::return_unused() {
  call_jemalloc("arena.4096.purge");  // all arenas
}

void ProcessMemory::return_unused_in_background() {
  constexpr ssize_t decay_ms = 3'000;
  tell_jemalloc("arena.0.dirty_decay_ms", decay_ms);
  tell_jemalloc("arenas.dirty_decay_ms", decay_ms);  // for that of heap_file.h
  tell_jemalloc("max_background_threads", size_t{1});
  tell_jemalloc("background_thread", true);
}

}  // namespace coterie::server
