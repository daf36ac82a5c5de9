// See metered_heap.h. The memory still comes from glibc, with a label in front of each block.
#include "tests/costs/metered_heap.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <memory>
#include <utility>

#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include "coterie/base/assert.h"

void* glibc_memalign(size_t alignment, size_t bytes) asm("__libc_memalign");
void glibc_free(void* block) asm("__libc_free");

namespace coterie::costs {

namespace {

constexpr uintptr_t page_bytes = 4'096;

struct Label {
  uint32_t owner, offset;
  uint64_t bytes;
};

struct Use {
  uint64_t now = 0, before = 0, peak = 0;
};

std::array<Use, metered_nodes_max + 1> uses;
uint32_t (*owner_now)() = nullptr;
char *heap_begin = nullptr, *protected_end = nullptr;
volatile uint64_t faults = 0;
void* fresh = nullptr;
size_t fresh_bytes = size_t{1} << 31;

char* page_of(void* address) {
  return static_cast<char*>(address) - reinterpret_cast<uintptr_t>(address) % page_bytes;
}

Label& label_of(void* block) { return static_cast<Label*>(block)[-1]; }

// While pages are counted, new blocks lie elsewhere. Else the count would depend on where the heap has gaps.
void* take(size_t alignment, size_t bytes) {
  if (fresh == nullptr) return glibc_memalign(alignment, bytes);
  if (std::align(alignment, bytes, fresh, fresh_bytes) == nullptr) return nullptr;
  fresh_bytes -= bytes;
  return std::exchange(fresh, static_cast<char*>(fresh) + bytes);
}

void* allocate(size_t alignment, size_t bytes) {
  if (heap_begin == nullptr) {
    heap_begin = page_of(::sbrk(0)) + page_bytes;
    ::mallopt(M_MMAP_MAX, 0);  // large blocks too lie in the one heap
    ::mallopt(M_TRIM_THRESHOLD, -1);
  }
  const size_t offset = std::max(alignment, sizeof(Label));
  if (bytes > SIZE_MAX - offset) return nullptr;
  auto* start = static_cast<char*>(take(offset, offset + bytes));
  if (start == nullptr) return nullptr;
  const uint32_t owner = owner_now == nullptr ? 0 : std::min(owner_now(), metered_nodes_max);
  label_of(start + offset) = {owner, static_cast<uint32_t>(offset), bytes};
  Use& use = uses[owner];
  use.now += bytes;
  use.peak = std::max(use.peak, use.now);
  return start + offset;
}

void release(void* block) {
  if (block == nullptr) return;
  const Label label = label_of(block);
  uses[label.owner].now -= label.bytes;
  if (fresh == nullptr) glibc_free(static_cast<char*>(block) - label.offset);
}

void on_fault(int number, siginfo_t* info, void* /*context*/) {
  char* page = page_of(info->si_addr);
  if (page >= heap_begin && page < protected_end &&
      ::mprotect(page, page_bytes, PROT_READ | PROT_WRITE) == 0) {
    faults = faults + 1;
  } else {
    std::signal(number, SIG_DFL);  // a real crash
  }
}

}  // namespace

void set_heap_owner(uint32_t (*current_node)()) { owner_now = current_node; }

void forget_heap_peaks() {
  for (Use& use : uses) use.before = use.peak = use.now;
}

uint64_t heap_peak_bytes() {
  uint64_t most = 0;
  for (size_t node = 1; node < uses.size(); ++node)
    most = std::max(most, uses[node].peak - uses[node].before);
  return most;
}

void count_touched_pages() {
  struct sigaction action = {};
  action.sa_sigaction = on_fault;
  action.sa_flags = SA_SIGINFO;
  ::sigaction(SIGSEGV, &action, nullptr);
  fresh = ::mmap(nullptr, fresh_bytes, PROT_READ | PROT_WRITE,
                 MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  COTERIE_ASSERT(fresh != MAP_FAILED);
  protected_end = page_of(::sbrk(0));
  COTERIE_ASSERT(
      ::mprotect(heap_begin, static_cast<size_t>(protected_end - heap_begin), PROT_NONE) == 0);
}

uint64_t touched_pages() { return faults; }

// The functions that a replacement must have, by the manual of glibc ("Replacing malloc").
void* metered_malloc(size_t bytes) asm("malloc");
void metered_free(void* block) asm("free");
void* metered_calloc(size_t count, size_t bytes) asm("calloc");
void* metered_realloc(void* block, size_t bytes) asm("realloc");
void* metered_aligned_alloc(size_t alignment, size_t bytes) asm("aligned_alloc");
void* metered_memalign(size_t alignment, size_t bytes) asm("memalign");
int metered_posix_memalign(void** block, size_t alignment, size_t bytes) asm("posix_memalign");
size_t metered_usable_size(void* block) asm("malloc_usable_size");

void* metered_malloc(size_t bytes) { return allocate(0, bytes); }
void metered_free(void* block) { release(block); }
void* metered_aligned_alloc(size_t alignment, size_t bytes) { return allocate(alignment, bytes); }
void* metered_memalign(size_t alignment, size_t bytes) { return allocate(alignment, bytes); }
size_t metered_usable_size(void* block) { return block == nullptr ? 0 : label_of(block).bytes; }

void* metered_calloc(size_t count, size_t bytes) {
  void* block = bytes != 0 && count > SIZE_MAX / bytes ? nullptr : allocate(0, count * bytes);
  return block == nullptr ? nullptr : std::memset(block, 0, count * bytes);
}

void* metered_realloc(void* block, size_t bytes) {
  void* moved = allocate(0, bytes);
  if (moved == nullptr || block == nullptr) return moved;
  std::memcpy(moved, block, std::min<size_t>(bytes, label_of(block).bytes));
  release(block);
  return moved;
}

int metered_posix_memalign(void** block, size_t alignment, size_t bytes) {
  *block = allocate(alignment, bytes);
  return *block == nullptr ? ENOMEM : 0;
}

}  // namespace coterie::costs
