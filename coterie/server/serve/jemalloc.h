// The calls of jemalloc. Only the programs are linked with it, and not under a sanitizer: elsewhere
// its functions are null.
#pragma once

#include <cstddef>

#include <jemalloc/jemalloc.h>

#pragma weak mallctl
#pragma weak mallctlbymib
#pragma weak mallctlnametomib
#pragma weak malloc_stats_print
#pragma weak mallocx
#pragma weak dallocx

namespace coterie::server {

inline bool has_jemalloc() { return mallctl != nullptr; }

// Zero if there is no answer.
template <class T>
T ask_jemalloc(const char* name) {
  T value{};
  size_t size = sizeof value;
  return has_jemalloc() && mallctl(name, static_cast<void*>(&value), &size, nullptr, 0) == 0 ? value
                                                                                             : T{};
}

template <class T>
void tell_jemalloc(const char* name, T value) {
  if (has_jemalloc()) mallctl(name, nullptr, nullptr, static_cast<void*>(&value), sizeof value);
}

}  // namespace coterie::server
