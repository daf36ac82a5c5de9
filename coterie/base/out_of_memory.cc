// See out_of_memory.h.
#include "coterie/base/out_of_memory.h"

#include <cstdio>

namespace coterie {

void out_of_memory() {
  std::fputs(
      "coterie: out of memory: the system refused an allocation. Give the process more memory, or "
      "lower --maxmemory and --memory-limit (docs/operate/memory.md)\n",
      stderr);
  std::fflush(stderr);
  std::abort();
}

}  // namespace coterie
