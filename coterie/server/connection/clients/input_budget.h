// InputBudget bounds what all clients together may have sent of requests that are not complete yet.
// When the budget is used up, small requests still pass, and of the large ones one at a time is
// read on, in turn, until memory is free again. So memory is bounded and no two wait for each
// other: the one whose turn it is can complete its request, which is then carried out and gone. A
// client that does not send the rest in its turn is closed.
//
// It knows connections by their numbers only; share_input() in client_limits.h does what it decides.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>

#include "coterie/base/time.h"
#include "coterie/server/connection/clients/client_info.h"
#include "coterie/server/connection/context/settings.h"

namespace coterie::server {

class InputBudget {
 public:
  explicit InputBudget(const InputLimits& limits) : limits_(limits) {}

  // The bytes that a connection holds have changed. `incomplete`: it needs more of them to go on.
  void update(ClientId id, size_t bytes_before, size_t bytes, bool incomplete);
  // A request of it was complete: it has had its turn.
  void completed(ClientId id) {
    if (reader_ == id) reader_ = 0;
  }
  bool may_read(ClientId id, size_t bytes) const {
    return !full_ || bytes <= limits_.free_bytes || id == reader_;
  }

  // Input that can wait in its socket is read only while this holds.
  bool has_spare_room() const { return total_bytes_ < bound_ / 2; }
  // Under memory pressure, the bound is lower than that of the limits.
  void set_bound(uint64_t bytes);

  struct Decision {
    ClientId late = 0;    // has not completed its request in its turn: is to be closed
    ClientId reader = 0;  // it is its turn now: may_read() has become true for it
  };
  // Once a turn of the loop. While the node is not `reading` at all, no client's time runs.
  Decision decide(Instant now, bool reading = true);
  // Room again since the last call: those that may_read() again. Otherwise empty.
  std::set<ClientId> take_released();

  bool full() const { return full_; }
  uint64_t total_bytes() const { return total_bytes_; }
  uint64_t times_full() const { return times_full_; }

 private:
  void compare_with_bound();

  const InputLimits limits_;
  uint64_t bound_ = limits_.total_bytes_max;
  Instant decided_at_;
  uint64_t total_bytes_ = 0;
  bool full_ = false;
  bool released_ = false;
  uint64_t times_full_ = 0;
  std::set<ClientId> large_;  // those that need more and hold more than free_bytes
  ClientId reader_ = 0;       // while full: whose turn it is; 0: nobody's
  ClientId last_reader_ = 0;
  Instant reader_since_;
};

}  // namespace coterie::server
