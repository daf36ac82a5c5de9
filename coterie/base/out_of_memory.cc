// See out_of_memory.h.
#include "coterie/base/out_of_memory.h"

#include <atomic>
#include <cstdio>

namespace coterie {

namespace {
std::atomic<const char*> explanation = nullptr;
std::atomic<int> explained_code = 0;
}  // namespace

void explain_out_of_memory(const char* message, int code) {
  explained_code = code;
  explanation = message;
}

void out_of_memory() {
  if (const char* message = explanation) {
    std::fputs(message, stderr);
    std::_Exit(explained_code);
  }
  std::fputs(
      "coterie: out of memory: the system refused an allocation. Give the process more memory, or "
      "lower --maxmemory and --memory-limit (docs/operate/memory.md)\n",
      stderr);
  std::fflush(stderr);
  std::abort();
}

}  // namespace coterie
