// The catalog is what every group of a sharded cluster needs of the control group in order to apply
// commands: the users, the functions, the settings and the quotas. Its encoding stands in the log
// (docs/formats/shards.md).
#pragma once

#include "coterie/base/payload.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

// REQUIRES: control.shard != nullptr
Payload encode_catalog(const StateData& control);
// False: it is malformed. REQUIRES: state.shard != nullptr
bool install_catalog(StateData& state, const Payload& contents);

}  // namespace coterie::state
