// Changes which of two clusters takes the writes. Each function may be interrupted and run again. Only a forced
// promotion can leave both clusters open to writers. Errors as those of a ClusterLink.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/operate/standby/cluster_link.h"

namespace coterie::standby {

// From now on `standby` refuses writers. Its data stay until a follower replaces them. False: it was this standby
// already. Fault::refused also if it has data, unless `replaces`.
Result<bool> create_standby(ClusterLink& primary, ClusterLink& standby, bool replaces);

struct Switched {
  bool was_done = false;  // by an earlier run
  Duration pause = {};    // in which neither cluster took writes
  // These nodes of the primary have not answered, so their backlogs of EVENTUAL may hold writes.
  std::vector<std::string> silent_nodes = {};
};
// Stops the primary's writers, waits until a running Feeder has copied the last write, and promotes the
// standby. The old primary is then a standby of the new one. If the follower does not catch up within the
// patience, the primary takes writes again.
Result<Switched> switch_roles(ClusterLink& primary, ClusterLink& standby);

// Promotes the standby without asking its primary. Returns its role until then.
Result<Role> promote_standby(ClusterLink& standby);

// The revision above all that the primary can have given out by `now_ms`. None: the clock is implausible.
std::optional<Revision> revision_after_switch(const state::StandbyPosition& position,
                                              int64_t now_ms);

}  // namespace coterie::standby
