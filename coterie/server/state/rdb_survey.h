// Finds out what of a state a target cannot load as it is, for the manifest of an export (rdb_export.h).
// Nothing here reads a stored value.
#pragma once

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/rdb/manifest.h"
#include "coterie/server/state/rdb/target.h"

namespace coterie::state {

bool is_exported(ValueType type, rdb::Target target);

// REQUIRES: the record has not expired
void survey_key(const Record& record, uint8_t db, int64_t now_ms, rdb::Target target,
                rdb::Manifest& manifest);
// Returns those that the target can load.
Libraries survey_libraries(const Libraries& libraries, rdb::Target target, rdb::Manifest& manifest);

// What no file holds. In a sharded cluster, the first is for each group and the second for the control group.
void survey_group(const StateData& state, rdb::Manifest& manifest);
void survey_cluster(const StateData& state, rdb::Manifest& manifest);

}  // namespace coterie::state
