// A node's view of itself and of its cluster as JSON: what COTERIE STATUS answers and `coterie
// status` reads.
#pragma once

#include <string>

#include "coterie/server/connection/access/protection.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/state/data/drains.h"

namespace coterie::server {

// One object on one line: id, pid, alive, role, leader (null: none known), term, commit, applied,
// last, resp, http, keys and more. Fields are only ever added. Both pointers may be null.
std::string status_json(const node::NodeStatus& status, const node::Shards* shards,
                        const ProtectionBoard* protections, bool at_cluster_port = false);

// What COTERIE DRAINS answers: the drained nodes and zones, and the voters that are left. `shards` may be null.
std::string drains_json(const node::NodeStatus& status, const state::Drains& drains, NodeId leader,
                        const node::Shards* shards);

}  // namespace coterie::server
