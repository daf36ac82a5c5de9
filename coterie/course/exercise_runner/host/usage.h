// What the processes of a group have used and what they are doing, read from /proc (proc(5)).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <sys/types.h>

#include "coterie/base/time.h"

namespace coterie::exercise {

struct Usage {
  Duration processor;         // with that of children that have ended
  uint64_t memory_bytes = 0;  // the sum of the processes' highest resident sizes
  uint64_t threads = 0;
};
Usage usage_of(pid_t group);

enum class Activity : uint8_t {
  working,  // a thread runs, or waits for a processor or a disk: a busy machine changes nothing
  reading,  // all threads wait for standard input or for a child: only input can wake them
  asleep,   // all threads wait, some for something else
};
Activity activity_of(pid_t group);

// The number behind `label` in the file /proc/`thread`/`file`; 0 when there is none.
uint64_t proc_number(pid_t thread, const std::string& file, std::string_view label, int base = 10);

}  // namespace coterie::exercise
