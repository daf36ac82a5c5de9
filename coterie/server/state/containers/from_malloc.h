// A base for objects that are made with `new` and offered to a Mover (mover.h). Their better place comes
// from std::malloc, and sanitizers report it if the global `delete` frees such memory.
#pragma once

#include <cstdlib>

#include "coterie/base/out_of_memory.h"

namespace coterie::state {

struct FromMalloc {
  static void* operator new(size_t bytes) { return allocate_or_stop(bytes); }
  static void operator delete(void* object) { std::free(object); }
};

}  // namespace coterie::state
