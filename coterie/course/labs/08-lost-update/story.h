// The space-time diagram of three ways to miscount, in a dozen messages.
#pragma once

#include <vector>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::labs::lost {

struct Told {
  picture::Run run;
  std::vector<lab::Event> events;
};

// Two views at once; a view whose answer is lost; and the same with a number, which `numbered` may
// take away.
Told tell_views(bool numbered);

}  // namespace coterie::labs::lost
