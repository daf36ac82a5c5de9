// See process_allocator.h.
#include "coterie/server/serve/process_allocator.h"

#include <algorithm>
#include <utility>

#include <sys/mman.h>
#include <sys/prctl.h>

#include "coterie/server/serve/jemalloc.h"
#include "coterie/server/serve/process_memory.h"

namespace coterie::server {

namespace {

// The answer of experimental.utilization.query. A slab is a run of pages with pieces of one size.
struct SlabUse {
  uintptr_t next_slab = 0;  // from which the next piece of this size would come
  size_t free_pieces = 0;
  size_t pieces = 0;
  size_t bytes = 0;
  size_t free_pieces_of_size = 0;  // in all slabs
  size_t pieces_of_size = 0;
};

// jemalloc keeps the addresses of the pages that it has returned, and a ulimit counts them. So they
// are given up, except for short runs: each gap costs one of the 65,530 mappings of a process.
void unmap_unused_pages(uint64_t limit_bytes) {
  static extent_hooks_t hooks;
  static size_t run_bytes_min = 0;
  const auto* usual = ask_jemalloc<extent_hooks_t*>("arena.0.extent_hooks");
  if (usual == nullptr || usual == &hooks) return;
  run_bytes_min = limit_bytes / 32'768;
  hooks = *usual;
  // It first asks for a stock of uncommitted addresses, and only then for just what it needs. The rests
  // of such stocks would pile up, each too short for the next large piece.
  static extent_alloc_t* const map_run = usual->alloc;
  hooks.alloc = [](extent_hooks_t* own, void* at, size_t bytes, size_t alignment, bool* zero,
                   bool* commit, unsigned arena) -> void* {
    return *commit ? map_run(own, at, bytes, alignment, zero, commit, arena) : nullptr;
  };
  hooks.dalloc = [](extent_hooks_t*, void* run, size_t bytes, bool, unsigned) {
    return bytes < run_bytes_min || ::munmap(run, bytes) != 0;  // true: it is kept
  };
  tell_jemalloc("arena.0.extent_hooks", &hooks);
}

uint64_t surplus(uint64_t whole, uint64_t part) { return whole - std::min(whole, part); }

}  // namespace

ProcessAllocator::ProcessAllocator(MemoryLimit limit)
    : limit_(limit),
      turnover_(ask_jemalloc<uint64_t*>("thread.allocatedp")),
      started_with_huge_pages_(::prctl(PR_GET_THP_DISABLE, 0, 0, 0, 0) == 0) {
  if (!has_jemalloc()) return;
  size_t parts = slab_query_.size();
  knows_slabs_ =
      mallctlnametomib("experimental.utilization.query", slab_query_.data(), &parts) == 0;
  if (limit.counts != &ProcessSize::resident) unmap_unused_pages(limit.bytes);
}

node::HeapUse ProcessAllocator::measure() {
  if (!has_jemalloc()) return {};
  const uint64_t allocated = ProcessMemory::allocated_bytes();
  const uint64_t active = ask_jemalloc<size_t>("stats.active");
  const uint64_t unused =
      ask_jemalloc<size_t>("stats.arenas.4096.pdirty") * ask_jemalloc<size_t>("arenas.page");
  uint64_t taken = process_size().*limit_.counts;
  if (limit_.counts != &ProcessSize::resident)  // addresses that were kept are used first
    taken = surplus(taken, ask_jemalloc<size_t>("stats.arenas.0.retained"));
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
  const bool is_next = reinterpret_cast<uintptr_t>(piece) - slab.next_slab < slab.bytes;
  const bool size_is_dense =
      slab.free_pieces_of_size < std::max(slab.pieces_of_size / 128, slab.pieces);
  if (slab.free_pieces == 0 || is_next || size_is_dense) return nullptr;
  return mallocx(slab.bytes / slab.pieces, MALLOCX_TCACHE_NONE);
}

void ProcessAllocator::vacate(void* piece) { dallocx(piece, MALLOCX_TCACHE_NONE); }

}  // namespace coterie::server
