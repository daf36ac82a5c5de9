// Forked processes for labs that measure on this machine, and memory that they share. A worker
// outlives neither its Worker nor the thread that started it, even if that is killed.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <new>
#include <type_traits>
#include <utility>

#include "coterie/base/result.h"

namespace coterie::real {

class Worker {
 public:
  // Runs `body` in a copy of this process, which has its memory and its descriptors: the caller
  // closes its own copy of a socket that is the worker's. Fault::io: no process was to be had.
  // REQUIRES: no other thread holds a lock that `body` needs.
  static Result<Worker> start(const std::function<Result<void>()>& body);

  Worker(Worker&& other) noexcept : pid_(std::exchange(other.pid_, 0)) {}
  Worker& operator=(Worker&&) = delete;
  ~Worker() { kill(); }

  int pid() const { return pid_; }  // 0 after wait() or kill()
  // Until it has ended. Fault::io: `body` failed or the process was killed. REQUIRES: pid() != 0
  Result<void> wait();
  // As `kill -9`; returns when the process is gone. Does nothing the second time.
  void kill();

 private:
  explicit Worker(int pid) : pid_(pid) {}
  int pid_;
};

// Zeroed memory that workers started later share with this process. Fault::io: there is none.
Result<std::shared_ptr<void>> shared_bytes(size_t size);

// A T in such memory. It must hold no pointers to the heap, which is not shared.
template <class T>
Result<std::shared_ptr<T>> shared_memory() {
  static_assert(std::is_trivially_destructible_v<T>);
  COTERIE_TRY(bytes, shared_bytes(sizeof(T)));
  return std::shared_ptr<T>(bytes, new (bytes.get()) T());
}

}  // namespace coterie::real
