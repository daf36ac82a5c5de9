// OutputBudget keeps the replies of all clients within a node's memory by making their commands wait.
// It counts what clients hold, and the replies that are expected for their commands under way:
//
//   above a half    a client that is behind waits until it has read its replies
//   at the bound    clients with large replies take turns
//   an eighth more  all wait
//
// Memory pressure lowers these marks. A client that reads nothing may be waiting for the node, so it
// goes on after a while. share_output() in client_limits.h does what is decided here.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/connection/clients/client_info.h"
#include "coterie/server/connection/context/settings.h"
#include "coterie/server/node/messages/memory_pressure.h"

namespace coterie::server {

// What one client has to read, now and soon.
struct Backlog {
  uint64_t unread_bytes = 0;
  uint64_t expected_bytes = 0;
  uint64_t usual_reply_bytes = 0;
  Instant read_at = {};       // when it last took bytes, or had none to take
  bool cannot_write = false;  // the node takes no more of its input for now
};

class OutputBudget {
 public:
  explicit OutputBudget(const OutputLimits& limits) : limits_(limits) {}

  // `now` leaves out the time in which the node was busy.
  void begin_turn(uint64_t bytes_max, node::MemoryPressure pressure, Instant now);
  Instant now() const { return now_; }

  struct Share {
    uint64_t held_bytes = 0;  // Client::memory_bytes()
    uint64_t expected_bytes = 0;
  };
  void update(const Share& before, const Share& share) {
    all_.held_bytes += share.held_bytes - before.held_bytes;
    all_.expected_bytes += share.expected_bytes - before.expected_bytes;
  }
  uint64_t held_bytes() const { return all_.held_bytes; }
  uint64_t bound() const { return bound_; }
  bool tight() const { return all_.held_bytes + all_.expected_bytes > tight_above_; }
  bool full() const { return all_.held_bytes > bound_ + bound_ / 8; }
  // How much may be expected for one client.
  uint64_t window_bytes() const { return tight() ? limits_.free_bytes : limits_.window_bytes; }

  // What a client's next command must wait for.
  enum class Need : uint8_t { nothing, own_reading, room };
  Need need_of(const Backlog& client) const;
  bool has_stopped_reading(const Backlog& client) const;
  std::set<ClientId>& waiting() { return waiting_; }

  // Once a turn. `lacks_room`: some clients wait for room, and there is enough for none of them.
  // True: waiting does not help, so clients are to be closed.
  bool is_stuck(bool lacks_room);

 private:
  const OutputLimits limits_;
  uint64_t bound_ = limits_.total_bytes_max;
  uint64_t tight_above_ = bound_ / 2;
  Instant now_;
  Share all_;
  std::set<ClientId> waiting_;
  std::optional<Instant> jammed_since_;
  uint64_t held_at_jam_ = 0;
};

}  // namespace coterie::server
