// A function that runs on a stack of its own, so that it can stop anywhere and go on later. It stays on
// the calling thread, and runs only within resume(). So there is no concurrency, and a simulated run
// stays deterministic.
#pragma once

#include <functional>
#include <memory>

namespace coterie::script {

class Fiber {
 public:
  // nullptr: the system refuses the stack, or cannot switch stacks, as in WebAssembly.
  static std::unique_ptr<Fiber> make(std::function<void()> body);
  // REQUIRES: the body has returned, or has never begun. Nothing else would destroy its objects.
  virtual ~Fiber() = default;

  // Runs the body until it suspends or returns. REQUIRES: it has not returned
  virtual void resume() = 0;
  virtual void suspend() = 0;  // only from within the body
};

}  // namespace coterie::script
