// What COTERIE SHARD LIST answers. Fields are only ever added.
#pragma once

#include <string>

#include "coterie/server/node/messages/shards.h"

namespace coterie::state {
struct StateData;
}

namespace coterie::server {

// `control`: this node's replica of the control group.
std::string shards_json(const node::Shards& shards, const node::NodeStatus& status,
                        const state::StateData& control);

}  // namespace coterie::server
