// Changes which of two clusters takes the writes. Each function may be interrupted and run again. Only a forced
// promotion can leave both clusters open to writers, until the old primary is fenced. Errors as those of a ClusterLink.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/operate/standby/cluster_link.h"

namespace coterie::standby {

// What the operator lets a new standby lose.
enum class Discard : uint8_t { nothing, data, promotion };

// From now on `standby` refuses writers. Its data stay until a follower replaces them. False: it was this standby
// already. Fault::refused also if it has data, or has been promoted in place of this very primary.
Result<bool> create_standby(ClusterLink& primary, ClusterLink& standby, Discard discard);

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

// Promotes the standby without asking its primary, after the end of a round that can still end. Returns its role
// until then. Without `replaces_primary`, the two are independent clusters from then on.
Result<Role> promote_standby(ClusterLink& standby, bool replaces_primary = true);

// Whether a cluster takes writes, and its last promotion was in place of that primary.
bool has_replaced(const Role& role, const std::string& primary);
// Of two clusters that have each replaced the other, the later promotion counts. REQUIRES: `role` has one
bool is_promoted_later(const Role& role, const Role& other, const std::string& own_cluster);

// Stops the writers of `old` if `promoted` has replaced it, and keeps followers from overwriting its data. False:
// that was not due. A cluster whose feature level keeps no record is taken to have replaced it.
Result<bool> fence_old_primary(ClusterLink& old, ClusterLink& promoted);
std::string fenced_text(const std::string& cluster);  // says what to do about it

// The revision above all that the primary can have given out by `now_ms`. None: the clock is implausible.
std::optional<Revision> revision_after_switch(const state::StandbyPosition& position,
                                              int64_t now_ms);

}  // namespace coterie::standby
