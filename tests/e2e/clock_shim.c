// Preloaded into a node, it sets the clocks of its machine. A suspension is a leap of CLOCK_BOOTTIME and CLOCK_REALTIME that
// CLOCK_MONOTONIC does not make; a clock that was set is a leap of CLOCK_REALTIME alone.
//
//   COTERIE_SHIM_CLOCKS_FILE=f   f holds two 64-bit numbers, nanoseconds to add to BOOTTIME and to REALTIME; read anew each time.
//                                A third number, if there is one, is added to the monotonic clocks, so that timeouts pass
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// Only bare system calls: a sanitizer reads the clock while it holds locks that its open() and mmap() need.
static const volatile int64_t* leaps(void) {
  static const volatile int64_t* mapped;
  const char* name = getenv("COTERIE_SHIM_CLOCKS_FILE");
  if (mapped != NULL || name == NULL) return mapped;
  const long fd = syscall(SYS_openat, AT_FDCWD, name, O_RDONLY | O_CLOEXEC);
  void* bytes = fd < 0 ? MAP_FAILED : (void*)syscall(SYS_mmap, NULL, 3 * sizeof(int64_t), (long)PROT_READ, (long)MAP_SHARED, fd, 0L);
  if (bytes == MAP_FAILED) abort();
  syscall(SYS_close, fd);
  return mapped = bytes;
}

int clock_gettime(clockid_t clock, struct timespec* time) {
  const int result = (int)syscall(SYS_clock_gettime, clock, time);
  const volatile int64_t* leap = leaps();
  const int is_monotonic = clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_RAW;
  if (result != 0 || leap == NULL || (clock != CLOCK_BOOTTIME && clock != CLOCK_REALTIME && !is_monotonic)) return result;
  const int64_t ns = (int64_t)time->tv_sec * 1000000000 + time->tv_nsec + leap[is_monotonic ? 2 : clock == CLOCK_REALTIME];
  time->tv_sec = ns / 1000000000;
  time->tv_nsec = ns % 1000000000;
  return 0;
}
