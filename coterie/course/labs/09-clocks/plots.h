// The pictures of this lab.
#pragma once

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/09-clocks/talk.h"

namespace coterie::labs::order {

picture::Plot early_plot(const lab::Setup& setup);  // messages that arrive before they were sent
picture::Plot lost_plot(const lab::Setup& setup);   // writes that a later clock has hidden
picture::Plot opinions_plot(const Opinions& opinions);  // what each clock can tell

}  // namespace coterie::labs::order
