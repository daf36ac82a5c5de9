// What the cluster remembers of an import that has not ended (docs/formats/import.md). The importer
// sends its commands in numbered steps, and each step stores how far the source has been read. The
// data and that position thus change in one entry, and an interrupted import applies nothing twice.
//
// Meanwhile the source decides about expiry, as a primary does for its replicas: it may extend a
// deadline that has already passed here. Clients do not see expired keys and fields, but these are
// not removed, and the commands of the import still find them.
//
// In a sharded cluster a step is a transaction, and the control group has the record. Each data group has a
// copy from the catalog, which only holds expiry back and says whether others have written there.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/base/digest.h"
#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

inline constexpr uint16_t import_number = 1280;  // args: those of COTERIE IMPORT
inline constexpr uint16_t import_record_number = 1281;

// All of this is format.
struct ImportRecord {
  static constexpr size_t name_bytes_max = 512;  // of the owner, the source and the failure
  static constexpr size_t position_bytes_max = 60'000;
  // An import that is silent for so long has lapsed: keys are removed again, and it cannot be resumed.
  static constexpr int64_t silence_ms_max = 3'600'000;
  static constexpr uint64_t step_of_copy = UINT64_MAX;  // a copy does not lapse by itself

  std::string owner;        // the run of the importer whose steps are taken
  std::string source;       // both in the importer's own words
  std::string position;     // empty: there is nothing to resume
  uint64_t step = 0;        // the owner's last one
  int64_t heard_ms = 0;     // log time of that step
  Revision revision;        // of the state after it
  bool shared = false;      // the cluster may hold data that this import has not written
  uint64_t failed = 0;      // commands that were answered with an error
  std::string failure;      // the first of them
  bool is_standby = false;  // see standby.h
  bool is_alone = false;  // clients neither write nor read until it ends: Feature::guarded_imports

  bool can_lapse() const { return step != step_of_copy && !is_standby && !is_alone; }
  bool has_lapsed(int64_t now_ms) const {
    return can_lapse() && now_ms - heard_ms >= silence_ms_max;
  }
};

// Whether expired keys and fields are kept.
inline bool import_holds_expiry(const StateData& state) {
  return state.current_import != nullptr && !state.current_import->has_lapsed(state.now_ms);
}

// Whether only the steps of an import or of a standby may write.
inline bool bars_writers(const StateData& state) {
  return state.current_import != nullptr &&
         (state.current_import->is_standby || state.current_import->is_alone);
}
std::string_view barred_write_error(const StateData& state);  // REQUIRES: bars_writers(state)

// The record as a step or a new owner finds it.
ImportRecord import_record_now(const StateData& state);
uint64_t keys_of_all_databases(const StateData& state);

// What the status says of the cluster.
struct ImportTarget {
  uint64_t keys = 0, used_bytes = 0, limit_bytes = 0;
  bool shared = false;
};
void reply_import_status(const StateData& state, const ImportTarget& target, ReplyBuilder& reply);

// True once after an import has lapsed. Data groups must then get a new catalog.
bool disown_lapsed_import(StateData& state);

// The next two are for sharded clusters, where a revision also rises without a write.
// Sets a data group's copy. An empty `owner`: no import is under way.
void follow_import(StateData& state, std::string_view owner, std::string_view source,
                   bool is_standby, bool is_alone);
void set_import_shared(StateData& state, bool shared);  // nothing without a record

// When the keyspace next needs an entry. REQUIRES: import_holds_expiry(state)
int64_t next_deadline_during_import(const StateData& state);
// The revision has risen from `before` although no data have changed.
void excuse_revisions_to_import(StateData& state, Revision before);

void add_import_to(Digest& digest, const StateData& state);
void write_import(const StateData& state, snapshot::FrameWriter& frame);  // a frame, or nothing
bool read_import(StateData& state, snapshot::FrameReader& in);            // false: it cannot be

}  // namespace coterie::state
