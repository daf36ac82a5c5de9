// Search indexes in snapshots and in the catalog (docs/formats/search.md), and when they are built.
#pragma once

#include "coterie/base/payload.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/search/index_rules.h"

namespace coterie::state {

class Keyspace;
struct StateData;

Payload encode_indexes(const Keyspace& keys);                    // empty: there are none
bool install_indexes(StateData& state, const Payload& encoded);  // false: they are malformed

// With their backlogs. The frame comes before the keys.
void write_indexes(const StateData& state, snapshot::FrameWriter& frame);
bool read_indexes(StateData& state, snapshot::FrameReader& in);

search::BuildRules build_rules(const StateData& state);
// Whether the next entry adds old keys to an index. That may pause while memory is short.
bool is_indexing(const StateData& state);
// One step of that. From level 18 on, a new index fails if it would fill the memory.
// REQUIRES: state.keyspace.has_backlog(rules)
void continue_indexing(StateData& state, const search::BuildRules& rules);

}  // namespace coterie::state
