// COTERIE SHARD: lists the groups of the cluster, and asks the node to change them
// (server/shard/placement). See docs/operate/sharding.md.
#pragma once

#include <string>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/node/messages/shards.h"

namespace coterie::server {

Outcome run_coterie_shard(LocalCall& call);
// COTERIE PREFIXES: the prefix rules that the requests at all nodes call for.
Outcome run_coterie_prefixes(LocalCall& call);

// `words` begin with the action. A change that is returned keeps the limits of shards.h.
Result<node::ShardChange> parse_shard_change(Words words);

}  // namespace coterie::server
