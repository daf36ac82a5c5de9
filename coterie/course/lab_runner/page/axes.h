// Gives a plot the same axes in all runs of a page, so that only the curves move when the slider
// goes from one run to the next.
#pragma once

#include <vector>

#include "coterie/course/lab_runner/page/page.h"

namespace coterie::lab {

// The plots of each run, as many as there are runs. Where the standard run's values would take less
// than a fifth of the common height, or half of the width, each run keeps its own. Axes of time and
// of names are always the run's own.
std::vector<std::vector<picture::Plot>> plots_alike(const std::vector<PageRun>& runs,
                                                    size_t standard);

}  // namespace coterie::lab
