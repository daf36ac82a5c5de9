// The source of the heap's pages under a ulimit, which counts addresses whether they hold data or not.
// Free pages are unmapped. Each gap costs one of the 65,530 mappings of a process, though, so when
// there are many gaps, a short run stays mapped until it is used again or its neighbours are free too.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory_resource>
#include <mutex>
#include <set>
#include <utility>

namespace coterie::server {

// For all threads. It never calls malloc, which calls it. Sizes are multiples of the page size.
class PageRuns {
 public:
  // Beyond `gaps_max`, only a run of `long_run_bytes` may open a gap.
  PageRuns(int64_t gaps_max, size_t long_run_bytes)
      : gaps_max_(gaps_max), long_run_bytes_(long_run_bytes) {}

  // Zeroed pages that were kept. nullptr: no run is long enough.
  void* take(size_t bytes);
  void note_mapped(void* run, size_t bytes);  // by the caller, after take() has had none
  // False: the run still belongs to the caller.
  bool give_back(void* run, size_t bytes);
  uint64_t kept_bytes() const { return kept_bytes_; }

 private:
  class Mappings final : public std::pmr::memory_resource {
    void* do_allocate(size_t bytes, size_t alignment) override;
    void do_deallocate(void* block, size_t bytes, size_t alignment) override;
    bool do_is_equal(const memory_resource& other) const noexcept override {
      return this == &other;
    }
  };

  void keep(char* run, size_t bytes);
  void forget(char* run, size_t bytes);

  const int64_t gaps_max_;
  const size_t long_run_bytes_;
  std::mutex mutex_;
  Mappings mappings_;
  std::pmr::unsynchronized_pool_resource pool_{&mappings_};
  std::pmr::map<char*, size_t> by_address_{&pool_};
  std::pmr::set<std::pair<size_t, char*>> by_size_{&pool_};
  int64_t gaps_ = 0;
  std::atomic<uint64_t> kept_bytes_ = 0;
};

}  // namespace coterie::server
