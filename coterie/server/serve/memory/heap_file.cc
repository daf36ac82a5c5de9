// See heap_file.h.
#include "coterie/server/serve/memory/heap_file.h"

#include <memory>
#include <utility>

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/server/serve/memory/jemalloc.h"

namespace coterie::server {

namespace {

// jemalloc gives its hooks no context.
struct HeapFile {
  void* unused = nullptr;
  size_t unused_bytes = 0, bytes = 0;
  unsigned usual_arena = 0, arena = 0;
  bool is_in_use = false;
} heap_file;

void* take_from_heap_file(extent_hooks_t* /*own*/, void* at, size_t bytes, size_t alignment,
                          bool* zero, bool* commit, unsigned /*arena*/) {
  if (at != nullptr ||
      std::align(alignment, bytes, heap_file.unused, heap_file.unused_bytes) == nullptr)
    return nullptr;
  *zero = *commit = true;
  heap_file.unused_bytes -= bytes;
  return std::exchange(heap_file.unused, static_cast<char*>(heap_file.unused) + bytes);
}

// In these hooks, false means success.
extent_hooks_t heap_file_hooks() {
  extent_hooks_t hooks{};
  hooks.alloc = take_from_heap_file;
  hooks.purge_forced = [](extent_hooks_t*, void* run, size_t, size_t from, size_t bytes, unsigned) {
    return ::madvise(static_cast<char*>(run) + from, bytes, MADV_REMOVE) != 0;
  };
  hooks.split = [](extent_hooks_t*, void*, size_t, size_t, size_t, bool, unsigned) {
    return false;
  };
  hooks.merge = [](extent_hooks_t*, void*, size_t, void*, size_t, bool, unsigned) { return false; };
  return hooks;
}

void create_heap_file(const std::string& directory, uint64_t bytes) {
  static extent_hooks_t hooks = heap_file_hooks();
  const int file = system_call([&] {
    return directory.empty() ? ::memfd_create("heap", MFD_CLOEXEC)
                             : ::open(directory.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  });
  if (file < 0) return;
  void* pages = system_call([&] { return ::ftruncate(file, static_cast<off_t>(bytes)); }) == 0
                    ? ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0)
                    : MAP_FAILED;
  ::close(file);
  if (pages == MAP_FAILED) return;
  heap_file = {pages, bytes, bytes, ask_jemalloc<unsigned>("thread.arena")};
  size_t arena_bytes = sizeof heap_file.arena;
  extent_hooks_t* given = &hooks;
  call_jemalloc("arenas.create", &heap_file.arena, &arena_bytes, static_cast<void*>(&given),
                sizeof(void*));
}

}  // namespace

bool begin_heap_file(const std::string& directory, uint64_t bytes) {
  if (has_jemalloc() && heap_file.unused == nullptr) create_heap_file(directory, bytes);
  if (heap_file.arena != 0) tell_jemalloc("thread.arena", heap_file.arena);
  return heap_file.is_in_use = heap_file.arena != 0;
}

uint64_t heap_file_bytes() { return heap_file.bytes - heap_file.unused_bytes; }

void end_heap_file() {
  if (std::exchange(heap_file.is_in_use, false))
    tell_jemalloc("thread.arena", heap_file.usual_arena);
}

}  // namespace coterie::server
