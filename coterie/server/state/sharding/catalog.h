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

// What a standby takes of its primary's catalog: the users with their limits, the quotas, the indexes, and
// the settings that do not depend on the size or the zones of a cluster. Neither needs to be sharded.
Payload encode_standby_catalog(const StateData& primary);
bool install_standby_catalog(StateData& standby,
                             const Payload& contents);  // false: it is malformed

}  // namespace coterie::state
