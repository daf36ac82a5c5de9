// Waits until descriptors are ready, in one system call: epoll(7), level-triggered. What one receive
// leaves in a socket is reported again by the next wait, so nobody has to read until EAGAIN, and the
// kernel is told nothing while what is awaited stays the same. See docs/decisions/0027-event-loop.md.
#pragma once

#include <functional>
#include <mutex>
#include <span>
#include <utility>
#include <vector>

#include <sys/epoll.h>

#include "coterie/base/time.h"
#include "coterie/os/descriptor.h"

namespace coterie::world {

using os::Descriptor;

class Poller;

struct Readiness {
  bool read = false;
  bool write = false;

  bool operator==(const Readiness&) const = default;
};

// Owns a descriptor, and has its handler called when it is ready. A failed connection is ready for
// whatever is awaited: the receive or send tells the error.
class Watch {
 public:
  // May close or destroy any Watch, its own too.
  using Handler = std::function<void(Readiness)>;

  // `poller` outlives it.
  Watch(Poller& poller, Handler handler) : poller_(poller), handler_(std::move(handler)) {}
  ~Watch() { close(); }
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  // Closes the descriptor that it had. False, and closed: `descriptor` is none, or the kernel has no
  // room to watch it; errno says why.
  [[nodiscard]] bool open(Descriptor descriptor, Readiness awaited);
  // Holds until the next call. A system call only if it is a change. REQUIRES: is_open()
  void await(Readiness awaited);
  // The handler is not called any more, not even for what the last wait has found.
  void close();
  // The same, but the descriptor stays open and is the caller's.
  Descriptor release();

  int fd() const { return descriptor_.fd(); }
  bool is_open() const { return descriptor_.is_open(); }
  Readiness awaited() const { return awaited_; }

 private:
  friend class Poller;
  bool control(int operation, int fd);

  Poller& poller_;
  const Handler handler_;
  Descriptor descriptor_;
  Readiness awaited_;
};

class Poller {
 public:
  // Of one wait. It doubles whenever a wait fills it, so that peers do not queue behind clients.
  static constexpr size_t events_at_first = 2048;

  // epoll_pwait2 came with Linux 5.11. Where it is missing or forbidden, the poller changes to ppoll
  // by itself, which takes a second call for the events.
  enum class SleepCall { epoll_pwait2, ppoll };

  // Lowers this thread's timer slack, by which the kernel lengthens every sleep, from 50 to 1 us.
  explicit Poller(SleepCall sleep_call = SleepCall::epoll_pwait2);

  // Sleeps until something is ready, a signal comes or the time is over. Not from within a handler.
  void wait(Duration most);
  // Calls the handler of one Watch that the last wait found ready. False: none is left.
  bool dispatch_one();
  // From any thread: ends the wait, and has dispatch_one() make the call.
  void post(std::function<void()> call);

 private:
  friend class Watch;
  int sleep(Duration most);
  void run_posted();

  Descriptor epoll_;
  SleepCall sleep_call_;
  std::vector<epoll_event> events_;
  bool events_filled_ = false;
  std::span<epoll_event> undispatched_;  // within events_
  Watch wake_up_;
  std::mutex mutex_;
  std::vector<std::function<void()>> posted_;  // guarded by the mutex
};

}  // namespace coterie::world
