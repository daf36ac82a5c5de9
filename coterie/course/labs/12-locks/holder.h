// One turn at a lock with a lease, in the server's own state machine: somebody takes it, works,
// stands still for a while without knowing, and then writes to what the lock protects. Meanwhile
// the lease may be over, and the lock another's.
#pragma once

#include <cstdint>

#include "coterie/course/lab_runner/store.h"

namespace coterie::labs {

struct Turn {
  int64_t lease_ms = 30'000;
  int64_t work_ms = 3'000;
  int64_t pause_ms = 0;
  bool fenced = true;         // the resource checks the token
  bool owner_checked = true;  // releasing asks whether the lock is still one's own
};

struct TurnOutcome {
  bool late = false;            // the holder wrote when its lease was over
  bool overwritten = false;     // and replaced what the next holder had written
  bool released_other = false;  // and by releasing "its" lock it took away the next holder's
};

// The lock is in demand: as soon as a lease is over the next one has it, and writes.
// REQUIRES: times do not go back from turn to turn; the lock is free.
TurnOutcome take_turn(lab::Store& store, int64_t& now_ms, const Turn& turn);

}  // namespace coterie::labs
