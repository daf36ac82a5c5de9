// The data of a State. Every part shares its memory with its copies, or is small.
#pragma once

#include <cstdint>

#include "coterie/base/ids.h"
#include "coterie/store/state/cluster_settings.h"
#include "coterie/store/state/creations.h"
#include "coterie/store/state/fence.h"
#include "coterie/store/state/keyspace.h"
#include "coterie/store/state/once.h"
#include "coterie/store/state/scripts.h"
#include "coterie/store/state/sessions.h"
#include "coterie/store/state/state.h"
#include "coterie/store/state/subscriber_counts.h"
#include "coterie/store/state/waiters.h"

namespace coterie::state {

struct StateData {
  Index applied;
  Term applied_term;
  int64_t now_ms = 0;
  Revision revision;
  uint16_t feature_level = 1;  // the highest of any entry applied
  Keyspace keyspace;
  Creations creations;  // from feature level 2 on
  ClusterSettings settings;
  Activity* activity = nullptr;  // the node's own; not replicated
  Observer* observer = nullptr;  // likewise
  Sessions sessions;
  Waiters waiters;
  OnceTable once;
  FenceTable fences;
  ScriptCache scripts;  // both from feature level 4 on
  Libraries libraries;
  SubscriberCounts subscribers;  // from feature level 5 on
};

struct State::Impl : StateData {};

}  // namespace coterie::state
