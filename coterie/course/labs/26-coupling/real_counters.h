// One counter for real workers, from an atomic instruction to three replicas. A Counter is made
// before its workers are forked, and begins at 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/course/lab_runner/real/cluster.h"
#include "coterie/course/lab_runner/real/socket.h"

namespace coterie::labs::coupled {

class Counter {
 public:
  virtual ~Counter() = default;

  // Returns the new value. `dies`: this process is killed at the worst moment, when the increment
  // is on its way or done and a lock is not yet released.
  virtual Result<uint64_t> increment(size_t worker, bool dies) = 0;

  // Whether the workers must be threads of one process, in which one more thread calls serve().
  virtual bool needs_threads() const { return false; }
  virtual void serve() {}
  // Kills the process that keeps the counter, of replicas the leader. False: there is none.
  virtual bool kill_server() { return false; }
};

using NewCounter = Result<std::unique_ptr<Counter>>;

NewCounter atomic_counter();
// Nobody waits for the mutex beyond `patience` from now.
NewCounter mutex_counter(bool robust, Duration patience);
NewCounter queue_counter(size_t workers);
NewCounter socket_counter(size_t workers, Result<real::SocketPair> (*connect)());
NewCounter raft_counter(real::Cluster& cluster);  // which outlives it

}  // namespace coterie::labs::coupled
