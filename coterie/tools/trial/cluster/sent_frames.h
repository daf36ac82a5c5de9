// Looks into the bundles that simulated nodes send.
#pragma once

#include <vector>

#include "coterie/base/payload.h"

namespace coterie::trial {

// The frames in a bundle, each in the parts in which it was given to world::Network::send. Anything that
// is no intact bundle is one frame.
std::vector<std::vector<Payload>> frames_in(const std::vector<Payload>& parts);

}  // namespace coterie::trial
