// See lock.h.
#include "coterie/course/labs/08-lost-update/lock.h"

namespace coterie::labs::lost {

namespace {

// The course holds a lock around this, which changes nothing: the number is a copy.
int safe_increment(int counter) {
  counter += 1;
  return counter;
}

}  // namespace

int counter_after_safe_increments(int calls) {
  int counter = 0;
  for (int call = 0; call < calls; ++call) safe_increment(counter);
  return counter;
}

}  // namespace coterie::labs::lost
