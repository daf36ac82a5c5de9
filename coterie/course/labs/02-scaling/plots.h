// The pictures of the lab; that of the laws is in holds.h.
#pragma once

#include <string>

#include "coterie/course/labs/02-scaling/experiment.h"

namespace coterie::labs::scale {

std::string seconds_text(double seconds);  // to the millisecond

picture::Plot time_plot(const Found& found);
picture::Plot queues_plot(const lab::Setup& setup, double load);

// How many steps of observe_shops() `runs` stand for: the busier, the longer a queue remembers.
uint64_t steps_for(double load, uint64_t runs);

}  // namespace coterie::labs::scale
