// Draws the commands of search on a few hashes, and those that change, expire, move and overwrite these.
#pragma once

#include <string>
#include <vector>

#include "coterie/base/random.h"

namespace coterie::workload {

// Queries have a space around each parenthesis and operator, which is all that the model can read (model_search.cc).
std::vector<std::string> draw_search_command(Random& random, bool may_swap);

}  // namespace coterie::workload
