// Speculatively executes commands about what the whole cluster shares: the data of the control group, messages, feeds
// and views.
#pragma once

#include "coterie/server/shard/speculation/pass.h"

namespace coterie::shard::speculation {

Reply run_in_control_group(Pass& pass, const Call& call);
// The handler runs on the scratch state, and each group gets the resulting rules of feeds or leases of views.
Reply run_in_all_groups(Pass& pass, const Call& call, uint64_t feeds_version);

}  // namespace coterie::shard::speculation
