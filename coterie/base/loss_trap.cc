// See loss_trap.h.
#include "coterie/base/loss_trap.h"

#include <utility>

namespace coterie {

#if __cpp_exceptions

namespace {
struct TrapHasSprung {};
thread_local bool is_trap_set = false;
}  // namespace

bool LossTrap::run(void (*call)(const void*), const void* work) {
  const bool was_set = std::exchange(is_trap_set, true);
  bool is_complete = true;
  try {
    call(work);
  } catch (const TrapHasSprung&) {
    is_complete = false;
  }
  is_trap_set = was_set;
  return is_complete;
}

bool LossTrap::is_set() { return is_trap_set; }

void LossTrap::spring() {
  if (is_trap_set) throw TrapHasSprung();
}

#else  // the labs in the browser

bool LossTrap::run(void (*call)(const void*), const void* work) { return call(work), true; }
bool LossTrap::is_set() { return false; }
void LossTrap::spring() {}

#endif

}  // namespace coterie
