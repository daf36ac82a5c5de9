// The space-time diagrams of the lab: a transfer from Ann to Ben, and a failure at the worst step.
#pragma once

#include <string_view>

#include "coterie/course/labs/13-two-phase-commit/experiments.h"

namespace coterie::labs::bank {

// `scene`: a value of the lab's parameter `story`. Of `given` only the mistakes count.
picture::Run draw_transfer(Given given, std::string_view scene);

}  // namespace coterie::labs::bank
