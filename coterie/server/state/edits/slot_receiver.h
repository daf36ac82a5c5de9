// A SlotReceiver applies the edits of a SlotSender to a keyspace of its own, in which nothing expires. The
// bytes may be cut anywhere. A copy shares its memory.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "coterie/base/digest.h"
#include "coterie/server/state/edits/edit_writer.h"
#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/values/tree_frames.h"

namespace coterie::state {

class SlotSender;
class StoredValues;
class ValueEdits;

// Both sides keep the sum of the digests of their keys, so comparing them costs nothing.
uint64_t digest_of_key(uint8_t db, const Record& record);
uint64_t digest_of_keys(uint64_t keys, uint64_t sum);  // below 2^63

class WantedValues;

class SlotReceiver {
 public:
  explicit SlotReceiver(const std::bitset<slots>& expected, const SharedPrefixRules& rules = {})
      : slots_(expected) {
    keyspace_.set_prefix_rules(rules);
  }

  // False: an edit is malformed, and the receiver is of no further use. The keys count as used at `now_ms`.
  // What does not fit into memory goes to `values`, if there are any. REQUIRES: as StoredValues::trim()
  bool take(std::string_view bytes, int64_t now_ms, StoredValues* values = nullptr);

  const Keyspace& keyspace() const { return keyspace_; }  // without a key that is half edited
  Footprint footprint() const;
  // Of all keys that have arrived. The removal of expired fields can raise that of a key that is locked.
  Revision highest_revision() const { return highest_revision_; }
  void note_revision(Revision revision) {
    highest_revision_ = std::max(highest_revision_, revision);
  }
  // Of the keys. It equals no sender's while a key or an edit is incomplete.
  uint64_t digest() const;
  void add_to(Digest& digest) const;  // with what is incomplete

  // Makes the bytes that turn a new receiver into one like this, for a snapshot.
  class Copier {
   public:
    explicit Copier(const SlotReceiver& original);  // it outlives this, and does not change
    ~Copier();
    // As SlotSender::next(). None: there are no more.
    std::optional<Payload> next(size_t work_max);
    void want_values(size_t work_max, WantedValues& wanted) const;

   private:
    const SlotReceiver& original_;
    std::unique_ptr<SlotSender> keys_;
    std::unique_ptr<ValueEdits> open_value_;
    bool open_key_written_ = false;
    size_t cut_bytes_written_ = 0;
  };

 private:
  struct OpenKey {
    uint8_t db = 0;
    Bytes key;
    Value value;
    Revision revision;
    int64_t deadline_ms = no_deadline;
    uint64_t blocks_done = 0;              // of a stream: store_if_short() has seen them
    std::optional<TreeReader> trees = {};  // while they are being filled
  };

  bool take_whole_edits(std::string_view& bytes, int64_t now_ms);
  bool apply(EditKind edit, snapshot::FrameReader& in, int64_t now_ms);
  bool open_key(EditKind edit, snapshot::FrameReader& in);
  bool rename_key(snapshot::FrameReader& in, int64_t now_ms);
  bool fill_trees(EditKind edit, snapshot::FrameReader& in);
  bool close_key(int64_t now_ms);
  void store_if_short();
  std::optional<Value> take_out(uint8_t db, const KeyPlace& place);
  uint64_t keys() const;

  std::bitset<slots> slots_;
  Keyspace keyspace_;
  uint64_t digest_sum_ = 0;
  Revision highest_revision_;
  std::optional<OpenKey> open_;
  StoredValues* values_ = nullptr;  // valid during take()
  Bytes cut_;                       // the beginning of an edit
};

}  // namespace coterie::state
