// Rehearses commands about all keys, such as SCAN, FLUSHALL and FT.SEARCH. The scratch state has the
// definitions of the indexes, and no documents.
#pragma once

#include "coterie/server/shard/rehearsal/pass.h"

namespace coterie::shard::rehearsal {

Reply run_on_all_keys(Pass& pass, const Call& call);

}  // namespace coterie::shard::rehearsal
