// Signals as events of a loop. They are blocked and read from a descriptor
// (signalfd(2)): so they interrupt no system call, and none is lost while the loop is busy.
#pragma once

#include <csignal>
#include <functional>
#include <initializer_list>
#include <thread>

#include "coterie/base/result.h"
#include "coterie/server/net/loop/poller.h"

namespace coterie::world {

class SignalEvents {
 public:
  explicit SignalEvents(Poller& poller) : events_(poller, [this](Readiness) { read(); }) {}
  // The signals have the effect again that they had before, also those that were not read.
  ~SignalEvents();
  SignalEvents(const SignalEvents&) = delete;
  SignalEvents& operator=(const SignalEvents&) = delete;

  // `heard` gets the number of each from now on, from the loop. Blocks them in this thread and in
  // those that it will start. Once.
  void listen(std::function<void(int)> heard,
              std::initializer_list<int> numbers = {SIGTERM, SIGINT});

 private:
  void read();

  Watch events_;
  std::function<void(int)> heard_;
  sigset_t blocked_{};  // by listen(), and not before
};

// A thread that leaves all signals to the loop's. Fault::io: none can be had.
Result<std::thread> start_thread_without_signals(std::function<void()> run);

}  // namespace coterie::world
