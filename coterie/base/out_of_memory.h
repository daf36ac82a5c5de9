// What happens when the system refuses memory: the process stops, and says why. Limits exist so that
// this never happens; a half-applied entry cannot be continued or undone.
#pragma once

#include <cstddef>
#include <cstdlib>

namespace coterie {

[[noreturn]] void out_of_memory();
// While `message` is set, it prints that instead and exits with `code`: another try would end alike.
void explain_out_of_memory(const char* message, int code = 0);

// As std::malloc, but never nullptr.
inline void* allocate_or_stop(size_t bytes) {
  void* memory = std::malloc(bytes);
  if (memory == nullptr) out_of_memory();
  return memory;
}

}  // namespace coterie
