// See omitted_records.h.
#include "coterie/server/state/keyspace/omitted_records.h"

#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

void Keyspace::omit(uint8_t db, const KeyPlace& place, OmittedRecords& omitted) {
  Footprint counted = footprint_of(*find_stored(db, place));
  counted.unstored = counted.directory = 0;  // these are what this program really holds
  erase(db, place, INT64_MIN);
  removed_streams_.clear();
  resize(db, slot_of(place), place.key, counted);
  omitted_ = &omitted;
}

}  // namespace coterie::state
