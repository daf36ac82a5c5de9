// See signal_events.h.
#include "coterie/server/net/loop/signal_events.h"

#include <system_error>
#include <utility>

#include <sys/signalfd.h>
#include <unistd.h>

#include "coterie/base/assert.h"

namespace coterie::world {

SignalEvents::~SignalEvents() {
  if (!heard_) return;
  events_.close();
  ::pthread_sigmask(SIG_UNBLOCK, &blocked_, nullptr);
}

void SignalEvents::listen(std::function<void(int)> heard, std::initializer_list<int> numbers) {
  COTERIE_ASSERT(!heard_);
  heard_ = std::move(heard);
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : numbers) sigaddset(&signals, number);
  sigset_t before;
  ::pthread_sigmask(SIG_BLOCK, &signals, &before);
  sigemptyset(&blocked_);
  for (const int number : numbers) {
    if (sigismember(&before, number) == 0) sigaddset(&blocked_, number);
  }
  const bool watched = events_.open(
      Descriptor(::signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK)), {.read = true});
  COTERIE_ASSERT(watched);
}

void SignalEvents::read() {
  signalfd_siginfo signal{};
  while (::read(events_.fd(), &signal, sizeof signal) == sizeof signal)
    heard_(static_cast<int>(signal.ssi_signo));
}

// It inherits the mask: one that it set itself would leave a moment without.
Result<std::thread> start_thread_without_signals(std::function<void()> run) {
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, &before);
  Result<std::thread> thread;
  try {
    thread = std::thread(std::move(run));
  } catch (const std::system_error& error) {
    thread = fail(Fault::io, std::string("cannot start a thread (") + error.what() +
                                 "): the process is out of memory or at its limit on threads");
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return thread;
}

}  // namespace coterie::world
