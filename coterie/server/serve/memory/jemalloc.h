// The calls of jemalloc. Only the programs are linked with it, and not under a sanitizer: elsewhere
// its functions are null.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include <jemalloc/jemalloc.h>

#pragma weak mallctl
#pragma weak mallctlbymib
#pragma weak mallctlnametomib
#pragma weak malloc_stats_print
#pragma weak mallocx
#pragma weak dallocx

namespace coterie::server {

inline bool has_jemalloc() { return mallctl != nullptr; }

// The names of the calls that this thread has made in vain, for the log and for `coterie doctor`.
inline std::set<std::string>& failed_jemalloc_calls() {
  thread_local std::set<std::string> names;
  return names;
}

// As mallctl.
inline void call_jemalloc(const char* name, void* answer = nullptr, size_t* answer_bytes = nullptr,
                          void* value = nullptr, size_t value_bytes = 0) {
  if (has_jemalloc() && mallctl(name, answer, answer_bytes, value, value_bytes) != 0)
    failed_jemalloc_calls().insert(name);
}

// Zero if there is no answer.
template <class T>
T ask_jemalloc(const char* name) {
  T value{};
  size_t size = sizeof value;
  call_jemalloc(name, static_cast<void*>(&value), &size);
  return value;
}

template <class T>
void tell_jemalloc(const char* name, T value) {
  call_jemalloc(name, nullptr, nullptr, static_cast<void*>(&value), sizeof value);
}

}  // namespace coterie::server
