// Work that runs scripts, done a slice at a time, so that the thread can serve others in between and
// give the work up. Slices end only within Lua, never within a command. Where they end has no
// influence on what a script does.
#pragma once

#include <functional>
#include <memory>

#include "coterie/server/script/fiber.h"
#include "coterie/server/script/interpreter.h"

namespace coterie::script {

class SlicedWork final : private Pacer {
 public:
  // Not inline, because the labs in the browser are linked without this module.
  explicit SlicedWork(std::function<void()> work);
  SlicedWork(const SlicedWork&) = delete;
  SlicedWork& operator=(const SlicedWork&) = delete;
  // Work that has begun runs to its end, and each of its scripts is killed at its next pause.
  ~SlicedWork();

  // True: the work is done. Without a Fiber, it is done in one piece.
  bool advance();

 private:
  bool pause(const Invocation& invocation) override;

  std::function<void()> work_;  // empty once it is done
  std::unique_ptr<Fiber> fiber_;
  bool given_up_ = false;
};

}  // namespace coterie::script
