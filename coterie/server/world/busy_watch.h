// Tells a process that works long from one that is stuck. A world looks at its process at regular
// intervals, from outside the loop. The process is busy when it is in the same turn as at the last
// look and has used the processor since. A stopped process, a deadlock and a hung system call use
// none; an endless loop does, so the signs to the peers end after a limit
// (docs/decisions/0035-busy-signs.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::world {

// What a world sends in the name of its process while that process is busy.
struct BusySigns {
  static constexpr size_t frame_bytes_max = 120;

  std::vector<NodeId> to;
  Duration interval;  // between two looks; must be positive
  Duration limit;     // a turn that takes longer gets no more signs
  // The frame, at most frame_bytes_max. Its eight bytes at `mark_offset` are replaced by the newest
  // World::set_busy_mark(), little-endian.
  std::string frame;
  size_t mark_offset = 0;
};

class BusyWatch {
 public:
  // A longer time without any progress was a standstill, and is not counted as work.
  static constexpr Duration standstill = seconds(1);

  struct Look {
    Instant now;
    uint64_t turn = 0;   // the number of the turn in which the process computes; 0: it does not
    Duration processor;  // the time that the process has spent on a processor so far
  };
  struct Finding {
    Duration worked;    // since the last finding
    bool sign = false;  // the peers are to be told
  };

  Finding look(const Look& look, Duration limit);

 private:
  Look progress_;  // the last look that saw progress, or the first one of the turn
  Instant began_;
};

}  // namespace coterie::world
