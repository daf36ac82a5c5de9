// Rehearses commands about what the whole cluster shares: the data of the control group, messages, feeds
// and views.
#pragma once

#include "coterie/server/shard/rehearsal/pass.h"

namespace coterie::shard::rehearsal {

Reply run_in_control_group(Pass& pass, const Call& call);
// The handler runs here, and each group gets what it has made of the rules or the leases.
Reply run_in_all_groups(Pass& pass, const Call& call, uint64_t feeds_version);

}  // namespace coterie::shard::rehearsal
