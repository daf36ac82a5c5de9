// The space-time diagram of three ways to miscount, in a dozen messages.
#pragma once

#include "coterie/course/lab_runner/lab.h"

namespace coterie::labs::lost {

// Two views at once; a view whose answer is lost; and the same with a number, which `numbered` may
// take away.
lab::Story tell_views(bool numbered);

}  // namespace coterie::labs::lost
