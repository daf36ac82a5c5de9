// Waits for sockets, or until a point in time: epoll, level-triggered, with a timerfd. The timeout
// of epoll_wait itself is in milliseconds, and an open loop would count its lateness as latency.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include <sys/epoll.h>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::load {

Instant monotonic_now();
Duration thread_processor_time();
// Fault::io with the system's words for an errno.
tl::unexpected<Error> system_failure(int number);

class Poller {
 public:
  Poller() = default;
  Poller(const Poller&) = delete;
  Poller& operator=(const Poller&) = delete;
  ~Poller();

  // Once, before all else. Fault::io, here and below: the system has no room.
  Result<void> open();
  // Reports input until the descriptor is closed, with `token` in data.u64. REQUIRES: token < 2^63
  Result<void> add(int descriptor, uint64_t token);
  // Whether room for output is reported too.
  Result<void> watch_output(int descriptor, uint64_t token, bool wanted);
  // Valid until the next call. It may return early and empty.
  std::span<const epoll_event> wait(Instant until);

 private:
  Result<void> control(int operation, int descriptor, uint64_t token, uint32_t events);

  int epoll_ = -1;
  int timer_ = -1;
  Instant timer_set_to_;
  std::array<epoll_event, 256> events_{};
};

}  // namespace coterie::load
