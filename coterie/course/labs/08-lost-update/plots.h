// The pictures of this lab.
#pragma once

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/08-lost-update/views.h"

namespace coterie::labs::lost {

// More and more servers, and what the counter shows soon after the last view.
picture::Plot crowd_plot(const lab::Setup& setup, const Site& site);
// A point of it, in percent: who changes the key on condition may still be at it.
double counted_soon(const lab::Setup& setup, Site site, Way way);
inline constexpr int64_t soon = 5;                 // round trips
picture::Plot loss_plot(const lab::Setup& setup);  // worse and worse networks

}  // namespace coterie::labs::lost
