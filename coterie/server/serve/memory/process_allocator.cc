// See process_allocator.h.
#include "coterie/server/serve/memory/process_allocator.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include <sys/prctl.h>

#include "coterie/server/node/messages/memory_plan.h"
#include "coterie/server/serve/memory/jemalloc.h"
#include "coterie/server/serve/memory/page_runs.h"
#include "coterie/server/serve/memory/process_memory.h"

namespace coterie::server {

namespace {

constexpr const char* slab_query_name = "experimental.utilization.batch_query";

// Its answer. A slab is a run of pages with pieces of one size.
struct SlabUse {
  size_t free_pieces = 0;
  size_t pieces = 0;
  size_t bytes = 0;
};

// Set under a ulimit, and never freed: the heap needs it until the process ends.
std::atomic<PageRuns*> page_runs = nullptr;
const extent_hooks_t* usual_hooks = nullptr;

void* map_run(extent_hooks_t* own, void* at, size_t bytes, size_t alignment, bool* zero,
              bool* commit, unsigned arena) {
  PageRuns* runs = page_runs;
  if (runs == nullptr) return usual_hooks->alloc(own, at, bytes, alignment, zero, commit, arena);
  // jemalloc first asks for a stock of uncommitted addresses, and only then for just what it needs. The
  // rests of such stocks would pile up, each too short for the next large piece.
  if (!*commit) return nullptr;
  if (void* kept = at == nullptr && alignment <= page_bytes() ? runs->take(bytes) : nullptr) {
    *zero = true;
    return kept;
  }
  void* run = usual_hooks->alloc(own, at, bytes, alignment, zero, commit, arena);
  if (run != nullptr) runs->note_mapped(run, bytes);
  return run;
}

// True: jemalloc keeps its addresses.
bool unmap_run(extent_hooks_t* own, void* run, size_t bytes, bool committed, unsigned arena) {
  PageRuns* runs = page_runs;
  if (runs == nullptr || !committed) return usual_hooks->dalloc(own, run, bytes, committed, arena);
  return !runs->give_back(run, bytes);
}

// False: the two runs may be joined. jemalloc 5.3.0 asks while it holds the lock of its free runs. Its own
// hook answers the same, but first sets up the thread's cache, which needs that lock. So a thread that has
// only ever freed memory would wait for itself, and all other threads for it.
bool join_runs(extent_hooks_t* /*own*/, void* /*first*/, size_t /*first_bytes*/, void* /*second*/,
               size_t /*second_bytes*/, bool /*committed*/, unsigned /*arena*/) {
  return false;
}

void install_page_hooks() {
  static extent_hooks_t hooks;
  if (usual_hooks != nullptr) return;
  usual_hooks = ask_jemalloc<extent_hooks_t*>("arena.0.extent_hooks");
  if (usual_hooks == nullptr) return;
  hooks = *usual_hooks;
  hooks.alloc = map_run;
  hooks.dalloc = unmap_run;
  hooks.merge = join_runs;
  // Unless it can read that the system overcommits, jemalloc would give each free run a mapping of its own.
  hooks.decommit = nullptr;
  tell_jemalloc("arena.0.extent_hooks", &hooks);
}

uint64_t surplus(uint64_t whole, uint64_t part) { return whole - std::min(whole, part); }

}  // namespace

ProcessAllocator::ProcessAllocator(uint64_t given_bytes)
    : given_bytes_(given_bytes),
      turnover_(ask_jemalloc<uint64_t*>("thread.allocatedp")),
      started_with_huge_pages_(::prctl(PR_GET_THP_DISABLE, 0, 0, 0, 0) == 0) {
  read_limits();
  if (!has_jemalloc()) return;
  size_t parts = slab_query_.size();
  knows_slabs_ = mallctlnametomib(slab_query_name, slab_query_.data(), &parts) == 0;
  if (!knows_slabs_) failed_jemalloc_calls().insert(slab_query_name);
  install_page_hooks();
  // A call that is missing should be known before memory is short.
  return_unused();
  measure();
}

void ProcessAllocator::read_limits() {
  constexpr int64_t gaps_max = 24'000;  // of short runs, and as many of long ones
  of_system_ = limit_ = system_memory_limit();
  const Cgroup cgroup = limiting_cgroup("");
  const uint64_t of_machine = machine_bytes();
  shared_bytes_ = std::min(of_machine, cgroup.limit_bytes.value_or(UINT64_MAX));
  cgroup_ =
      shared_bytes_ < physical_bytes() || given_bytes_ > 0 ? std::optional(cgroup) : std::nullopt;
  if (of_system_.counts != &ProcessSize::resident && has_jemalloc()) {
    if (page_runs == nullptr) page_runs = new PageRuns(gaps_max, of_system_.bytes / gaps_max);
    // A ulimit also counts addresses that are never touched, so the program can take more than its share.
    // Still to come are the heap of scripts, stacks, an empty node, and the buffers of a snapshot.
    constexpr uint64_t start_bytes = 33u << 20;
    limit_.bytes =
        node::limit_beside_program(limit_.bytes, size_at_start_.*of_system_.counts + start_bytes);
    if (limit_.bytes < of_system_.bytes) limit_.source = "its ulimit, less what the program takes";
    // Longer values cannot use these addresses, so the ceiling falls: writes are refused in time.
    const uint64_t step = std::max<uint64_t>(of_system_.bytes / 32, 1);
    const uint64_t gap_bytes = page_runs.load()->kept_bytes() / step * step;
    limit_.bytes = surplus(limit_.bytes, gap_bytes);
    if (gap_bytes > 0) limit_.source = "its ulimit, less the gaps in its heap";
  }
  if (given_bytes_ > 0) limit_ = {given_bytes_, "--memory-limit"};
}

node::HeapUse ProcessAllocator::measure() {
  if (!has_jemalloc()) return {};
  const uint64_t allocated = ProcessMemory::allocated_bytes();
  const uint64_t active = ask_jemalloc<size_t>("stats.active");
  const uint64_t unused =
      ask_jemalloc<size_t>("stats.arenas.4096.pdirty") * ask_jemalloc<size_t>("arenas.page");
  // The process is as near to its own limit as it is to the nearest of all.
  const auto against = [&](uint64_t other_limit, uint64_t used) {
    return surplus(used, surplus(other_limit, limit_.bytes));
  };
  const ProcessSize size = process_size();
  const CgroupUse charged = cgroup_ ? use_of(*cgroup_) : CgroupUse();
  socket_bytes_ = charged.socket_bytes;
  const uint64_t taken = std::max({limit_.counts == &ProcessSize::resident ? size.resident : 0,
                                   against(of_system_.bytes, size.*of_system_.counts),
                                   against(shared_bytes_, charged.bytes)});
  // Pages that are allocated but untouched will be touched soon. And /proc may be out of reach.
  return {.taken = std::max(taken, active + unused),
          .allocated = allocated,
          .scattered = surplus(active, allocated),
          .unused = unused};
}

void ProcessAllocator::return_unused() { ProcessMemory::return_unused(); }

void ProcessAllocator::allow_huge_pages(bool allowed) {
  if (started_with_huge_pages_ && std::exchange(huge_pages_, allowed) != allowed)
    ::prctl(PR_SET_THP_DISABLE, allowed ? 0 : 1, 0, 0, 0);
}

// jemalloc fills its oldest slabs first. So when every piece in a slab with gaps has moved, those are
// full and the others are empty: one pass is enough. The thread's cache would hand the gaps out again.
void* ProcessAllocator::better_place(const void* piece, size_t /*bytes*/) {
  SlabUse slab;
  size_t answer_bytes = sizeof slab;
  if (!knows_slabs_ || mallctlbymib(slab_query_.data(), slab_query_.size(), &slab, &answer_bytes,
                                    static_cast<void*>(&piece), sizeof piece) != 0)
    return nullptr;
  if (slab.free_pieces <= slab.pieces / 128) return nullptr;
  return mallocx(slab.bytes / slab.pieces, MALLOCX_TCACHE_NONE);
}

void ProcessAllocator::vacate(void* piece) { dallocx(piece, MALLOCX_TCACHE_NONE); }

}  // namespace coterie::server
