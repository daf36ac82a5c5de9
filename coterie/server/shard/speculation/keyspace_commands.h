// Speculatively executes commands about all keys, such as SCAN, FLUSHALL and FT.SEARCH. The scratch state has the
// definitions of the indexes, and no documents.
#pragma once

#include "coterie/server/shard/speculation/pass.h"

namespace coterie::shard::speculation {

Reply run_on_all_keys(Pass& pass, const Call& call);

}  // namespace coterie::shard::speculation
