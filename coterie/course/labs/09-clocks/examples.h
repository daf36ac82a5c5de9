// The course's examples of what happened before what (BEGINNER, 5.2), and one more: each clock's
// answer.
#pragma once

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/lab.h"

namespace coterie::labs::order {

// London's clock is behind by `skew`; a message takes `way`.
lab::Table which_came_first(Duration skew, Duration way);

}  // namespace coterie::labs::order
