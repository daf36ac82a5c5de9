// Slots that are arriving from other groups. Their keys come through the log as edits (state/edits), and wait
// in a keyspace that no command sees, until the transaction that hands the slots over adopts them.
//
// Each source has one import at a time. Its numbers only rise, and a new import replaces the one before,
// so whatever a deposed leader still sends is refused. While a transaction holds the slots of an import,
// or waits for them, the import is neither replaced nor cancelled: adopting it cannot fail.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "coterie/server/state/edits/slot_receiver.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

struct SlotImport {
  explicit SlotImport(const SlotSet& arriving, const SharedPrefixRules& rules = {})
      : slots(ranges_of(arriving)), receiver(arriving, rules) {}

  SlotRanges slots;
  uint64_t sequence = 0;  // of the last ImportRecords; the first has 1
  bool failed = false;    // an edit was malformed
  SlotReceiver receiver;
};

struct SlotImports {
  struct Source {
    uint64_t import = 0;                  // the last that was begun
    std::shared_ptr<SlotImport> current;  // null: it has ended. Shared with copies
  };
  std::map<GroupId, Source> sources;  // all that have ever sent slots here
};

// The number before a source's first import. So the imports of two sources never have the same.
inline uint64_t imports_base(GroupId source) { return source.value << 40; }

// OK, or an error. If the number is not above the source's last one, the reply is that integer.
Reply begin_import(StateData& state, const BeginImport& begin);
// The integer SlotReceiver::digest(), or an error.
Reply import_records(StateData& state, const ImportRecords& records);
// OK, also if the import has ended before. An error if it is locked.
Reply cancel_import(StateData& state, const CancelImport& cancel);
// nullptr: it is not a current import. Valid until the state changes.
const SlotRanges* slots_of_import(const StateData& state, uint64_t import);

// The steps of the handover. They change ShardState::owned, and cause no event of any kind.
// REQUIRES: state.shard != nullptr
void adopt_slots(StateData& state, uint64_t import);
void give_up_slots(StateData& state, const SlotSet& given);
// For an import whose keys join slots that the group owns.
void adopt_keys(StateData& state, uint64_t import);

Footprint import_footprint(const StateData& state);
uint64_t arriving_bytes(const StateData& state);  // what they count against the memory ceiling
void add_imports_to(Digest& digest, const StateData& state);

// Writes the frames of kind slot_import, which must come after that of kind shard.
class ImportFrames {
 public:
  explicit ImportFrames(const StateData& frozen);
  // Writes at most one frame. False: there are no more.
  bool write_next(snapshot::FrameWriter& frame);
  void want_values(WantedValues& wanted) const {  // those of the next frame
    if (copier_) copier_->want_values(snapshot::FrameWriter::tail_bytes_least, wanted);
  }

 private:
  std::shared_ptr<const SlotImports> imports_;
  GroupId source_;  // the last that was begun
  std::optional<SlotReceiver::Copier> copier_;
};
// False: it is malformed. `values` may be null.
bool read_import_frame(StateData& state, snapshot::FrameReader& in, StoredValues* values);

}  // namespace coterie::state
