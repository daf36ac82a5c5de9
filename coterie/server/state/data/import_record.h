// What the cluster remembers of an import that has not ended (docs/formats/import.md). The importer
// sends its commands in numbered steps, and each step stores how far the source has been read. The
// data and that position thus change in one entry, and an interrupted import applies nothing twice.
//
// Meanwhile the source decides about expiry, as a primary does for its replicas: it may extend a
// deadline that has already passed here. Clients do not see expired keys and fields, but these are
// not removed, and the commands of the import still find them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "coterie/base/digest.h"
#include "coterie/base/ids.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

inline constexpr uint16_t import_number = 1280;  // args: those of COTERIE IMPORT

// All of this is format.
struct ImportRecord {
  static constexpr size_t name_bytes_max = 512;  // of the owner, the source and the failure
  static constexpr size_t position_bytes_max = 60'000;
  // An import that is silent for so long has lapsed: keys are removed again, and it cannot be resumed.
  static constexpr int64_t silence_ms_max = 3'600'000;

  std::string owner;     // the run of the importer whose steps are taken
  std::string source;    // both in the importer's own words
  std::string position;  // empty: there is nothing to resume
  uint64_t step = 0;     // the owner's last one
  int64_t heard_ms = 0;  // log time of that step
  Revision revision;     // of the state after it
  bool shared = false;   // the cluster may hold data that this import has not written
  uint64_t failed = 0;   // commands that were answered with an error
  std::string failure;   // the first of them

  bool has_lapsed(int64_t now_ms) const { return now_ms - heard_ms >= silence_ms_max; }
};

// Whether expired keys and fields are kept.
inline bool import_holds_expiry(const StateData& state) {
  return state.current_import != nullptr && !state.current_import->has_lapsed(state.now_ms);
}

// When the keyspace next needs an entry. REQUIRES: import_holds_expiry(state)
int64_t next_deadline_during_import(const StateData& state);
// The revision has risen from `before` although no data have changed.
void excuse_revisions_to_import(StateData& state, Revision before);

void add_import_to(Digest& digest, const StateData& state);
void write_import(const StateData& state, snapshot::FrameWriter& frame);  // a frame, or nothing
bool read_import(StateData& state, snapshot::FrameReader& in);            // false: it cannot be

}  // namespace coterie::state
