// See loss_trap.h.
#include "coterie/base/loss_trap.h"

#include <utility>

#include "coterie/base/assert.h"

namespace coterie {

#if __cpp_exceptions

namespace {
struct TrapHasSprung {};
}  // namespace

bool LossTrap::run(void (*call)(const void*), const void* work) {
  const bool was_set = std::exchange(is_set_, true);
  bool is_complete = true;
  try {
    call(work);
  } catch (const TrapHasSprung&) {
    is_complete = has_sprung_ = false;
  }
  is_set_ = was_set;
  return is_complete;
}

void LossTrap::spring() {
  COTERIE_ASSERT(is_set_);
  has_sprung_ = true;
  throw TrapHasSprung();
}

#else  // the labs in the browser, where it is never set

bool LossTrap::run(void (*call)(const void*), const void* work) {
  call(work);
  return true;
}
void LossTrap::spring() { COTERIE_ASSERT(is_set_); }

#endif

}  // namespace coterie
