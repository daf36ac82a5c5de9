// Draws docs/internals/architecture.svg, the picture of the modules, from coterie/LAYERS. Modules
// stand above those they use; dependencies that others imply are left out.
#pragma once

#include <string>

#include "tests/tidy/layers.h"

namespace coterie::tidy {

std::string draw_svg(const Layers& layers);

}  // namespace coterie::tidy
