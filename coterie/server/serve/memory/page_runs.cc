// See page_runs.h.
#include "coterie/server/serve/memory/page_runs.h"

#include <iterator>

#include <sys/mman.h>

#include "coterie/base/out_of_memory.h"
#include "coterie/server/serve/memory/system_memory.h"

namespace coterie::server {

namespace {

// With this flag, msync only checks the address.
bool is_mapped(char* page) { return ::msync(page, 1, MS_ASYNC) == 0; }

// How many more gaps there are without this run than with it: 1, 0 or -1.
int gaps_without(char* run, size_t bytes) {
  return (is_mapped(run - page_bytes()) ? 1 : 0) - (is_mapped(run + bytes) ? 0 : 1);
}

}  // namespace

void* PageRuns::Mappings::do_allocate(size_t bytes, size_t /*alignment*/) {
  void* block = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (block == MAP_FAILED) out_of_memory();
  return block;
}

void PageRuns::Mappings::do_deallocate(void* block, size_t bytes, size_t /*alignment*/) {
  ::munmap(block, bytes);
}

void* PageRuns::take(size_t bytes) {
  const std::lock_guard lock(mutex_);
  const auto found = by_size_.lower_bound({bytes, nullptr});
  if (found == by_size_.end()) return nullptr;
  const auto [length, run] = *found;
  forget(run, length);
  if (length > bytes) keep(run + bytes, length - bytes);
  return run;
}

void PageRuns::note_mapped(void* run, size_t bytes) {
  const std::lock_guard lock(mutex_);
  gaps_ -= gaps_without(static_cast<char*>(run), bytes);
}

bool PageRuns::give_back(void* run, size_t bytes) {
  if (::madvise(run, bytes, MADV_DONTNEED) != 0) return false;
  const std::lock_guard lock(mutex_);
  char* first = static_cast<char*>(run);
  if (const auto next = by_address_.find(first + bytes); next != by_address_.end()) {
    bytes += next->second;
    forget(next->first, next->second);
  }
  if (const auto later = by_address_.lower_bound(first); later != by_address_.begin()) {
    const auto [earlier, length] = *std::prev(later);
    if (earlier + length == first) {
      forget(earlier, length);
      first = earlier;
      bytes += length;
    }
  }
  const int more_gaps = gaps_without(first, bytes);
  const bool may_unmap = more_gaps <= 0 || gaps_ < gaps_max_ || bytes >= long_run_bytes_;
  if (may_unmap && ::munmap(first, bytes) == 0) {
    gaps_ += more_gaps;
  } else {
    keep(first, bytes);
  }
  return true;
}

void PageRuns::keep(char* run, size_t bytes) {
  by_address_.emplace(run, bytes);
  by_size_.emplace(bytes, run);
  kept_bytes_ += bytes;
}

void PageRuns::forget(char* run, size_t bytes) {
  by_address_.erase(run);
  by_size_.erase({bytes, run});
  kept_bytes_ -= bytes;
}

}  // namespace coterie::server
