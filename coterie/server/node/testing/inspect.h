// For tests and the simulator's checks, which must see what a sealed group (group/group.h) hides.
// LAYERS keeps this header from the server.
#pragma once

#include "coterie/server/node/group/group.h"

namespace coterie::node {

// All return nullptr if there is no such group, or it has no replica yet.
inline Replica* inspect(const Group* group) {
  return group != nullptr ? group->replica() : nullptr;
}
inline Replica* inspect(const Group& group) { return inspect(&group); }

inline const state::State* live_state(const Group* group) {
  return inspect(group) != nullptr ? &inspect(group)->state() : nullptr;
}
inline const state::State* live_state(const Group& group) { return live_state(&group); }

}  // namespace coterie::node
