// Happened-before for one event: all others are before it, after it, or concurrent. In a picture
// these are the two cones that Lamport's happened-before cuts out of space and time. Every event
// carries its Lamport number and its vector, so that one can see which of the two shows the cones.
#pragma once

#include "coterie/tools/picture/run.h"

namespace coterie::labs::order {

// `course_compare`: the vectors are compared as in course.h.
picture::Run tell_stamps(bool course_compare);

}  // namespace coterie::labs::order
