// A leader that hands over goes on appending, because it stays the leader if its successor does not stand.
// Its log is then the longer one, so it refuses the successor its vote. That does no harm as long as the
// other voters are a majority. Otherwise the leader must propose nothing, or the group would be without a
// leader for an election timeout.
#pragma once

#include "coterie/server/raft/raft.h"

namespace coterie::node {

// True for an election timeout at most.
bool successor_needs_own_vote(const raft::Raft& raft);

}  // namespace coterie::node
