// Encodes a run for the script of the diagram: JSON in short arrays, all text in one table, all
// times in nanoseconds from the start of the run. coterie/tools/picture/page/data.js decodes it.
#pragma once

#include <string>

#include "coterie/tools/picture/run.h"

namespace coterie::picture {

// REQUIRES: complete(run); `focus` lies within its span.
std::string page_data(const Run& run, const Span& focus);

}  // namespace coterie::picture
