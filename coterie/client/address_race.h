// Connects to whichever address of a name accepts first, without ever blocking. The next address gets
// its turn when an attempt fails or stays silent for a moment, and earlier attempts go on (RFC 8305,
// "Happy Eyeballs", section 5).
#pragma once

#include <optional>
#include <vector>

#include <poll.h>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

struct addrinfo;  // NOLINT(readability-identifier-naming): the system names it

namespace coterie::client {

class AddressRace {
 public:
  // The list outlives the race.
  explicit AddressRace(const addrinfo* addresses) : next_(addresses) {}
  ~AddressRace();
  AddressRace(const AddressRace&) = delete;
  AddressRace& operator=(const AddressRace&) = delete;

  // A connected, non-blocking socket, which the caller then owns. None: wait for awaited() and call it
  // again. Fault::io: all addresses have failed, and this is the last reason.
  Result<std::optional<int>> advance();
  pollfd awaited() const;

 private:
  std::optional<int> take_winner();
  void begin_next();
  Result<void> watch_attempts();

  const addrinfo* next_;
  Instant next_at_{};
  Duration head_start_ = milliseconds(100);
  std::vector<int> attempts_;
  int error_ = 0;
  // Callers wait for one descriptor: an epoll of the attempts, and of a timer for `next_at_`.
  int all_ = -1, timer_ = -1;
};

}  // namespace coterie::client
