// For tests: a process that is too short of memory to start a thread.
#pragma once

#include <cstddef>
#include <cstdint>

#include <pthread.h>

#include "coterie/base/assert.h"

namespace coterie::world {

// While it exists, a new thread asks for a larger stack than any address space can hold.
class NoThreads {
 public:
  NoThreads() {
    COTERIE_ASSERT(::pthread_getattr_default_np(&usual_) == 0);
    pthread_attr_t huge;
    ::pthread_attr_init(&huge);
    COTERIE_ASSERT(::pthread_attr_setstacksize(&huge, SIZE_MAX / 4 + 1) == 0);
    COTERIE_ASSERT(::pthread_setattr_default_np(&huge) == 0);
    ::pthread_attr_destroy(&huge);
  }
  ~NoThreads() {
    ::pthread_setattr_default_np(&usual_);
    ::pthread_attr_destroy(&usual_);
  }
  NoThreads(const NoThreads&) = delete;
  NoThreads& operator=(const NoThreads&) = delete;

 private:
  pthread_attr_t usual_{};
};

}  // namespace coterie::world
