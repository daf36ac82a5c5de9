// The definitions of search indexes in snapshots and in the catalog (docs/formats/search.md).
#pragma once

#include "coterie/base/payload.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

class Keyspace;
struct StateData;

Payload encode_indexes(const Keyspace& keys);                  // empty: there are none
bool install_indexes(Keyspace& keys, const Payload& encoded);  // false: they are malformed

// With their backlogs. The frame comes before the keys.
void write_indexes(const StateData& state, snapshot::FrameWriter& frame);
bool read_indexes(StateData& state, snapshot::FrameReader& in);

// Whether the next entry adds old keys to an index. That pauses while memory is full.
bool is_indexing(const StateData& state);

}  // namespace coterie::state
