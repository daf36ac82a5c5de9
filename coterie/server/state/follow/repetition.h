// Whether a follower may repeat a bulk command (changes/bulk_commands.h). It may only if it is sure to get the
// same result, whatever its release and its settings. So nothing may depend on rounding, on the order of equal
// elements, or on keys that the command does not name.
#pragma once

#include <string>
#include <vector>

#include "coterie/server/state/changes/bulk_commands.h"
#include "coterie/server/state/rdb/target.h"

namespace coterie::state::follow {

// The words that the follower is sent. Empty: it needs the command's effects.
std::vector<std::string> repetition_of(const BulkCommand& command, rdb::Target target);

}  // namespace coterie::state::follow
