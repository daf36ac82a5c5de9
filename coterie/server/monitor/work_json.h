// The view of the cluster's work in JSON, for COTERIE STATUS WORK and the console. Fields are only ever added.
// The totals are for everybody who may read the status. An object is named only to a user who could find it
// with SCAN, and could read what is said about it from its keys.
#pragma once

#include <string>

#include "coterie/server/monitor/cluster_work.h"
#include "coterie/server/state/acl/user.h"
#include "coterie/server/state/execution/command_table.h"

namespace coterie::monitor {

// The second names only the first few objects that are stuck.
enum class WorkDetail : uint8_t { all, stuck };

// The fields of an object, without its braces. `reader` is nullptr if no name may be shown.
std::string work_json_fields(const WorkView& view, const state::acl::User* reader,
                             const state::CommandTable& commands, WorkDetail detail);

}  // namespace coterie::monitor
