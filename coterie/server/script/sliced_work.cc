// See sliced_work.h.
#include "coterie/server/script/sliced_work.h"

#include <utility>

namespace coterie::script {

SlicedWork::SlicedWork(std::function<void()> work) : work_(std::move(work)) {}

SlicedWork::~SlicedWork() {
  given_up_ = true;
  if (fiber_ != nullptr) advance();
}

bool SlicedWork::advance() {
  if (!work_) return true;
  const auto do_all = [this] {
    work_();
    work_ = nullptr;
  };
  if (fiber_ == nullptr) fiber_ = Fiber::make(do_all);
  if (fiber_ == nullptr) {
    do_all();
  } else {
    const Pacing pacing(*this);
    fiber_->resume();
  }
  return !work_;
}

bool SlicedWork::pause(const Invocation& /*invocation*/) {
  if (given_up_) return false;
  const Pause paused;
  fiber_->suspend();
  return !given_up_;
}

}  // namespace coterie::script
