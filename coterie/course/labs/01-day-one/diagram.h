// The five steps as a picture: the course's nodes above, the repaired ones below, on one clock.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/tools/picture/run.h"

namespace coterie::labs {

// `version`: "course", "repaired" or "both".
picture::Run tell_five_steps(std::string_view version, double loss, uint64_t seed,
                             bool no_catch_up);

}  // namespace coterie::labs
