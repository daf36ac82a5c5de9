// An Undo takes back what commands have done to keys since it was made, with all that follows from
// it: revisions, what WATCH would notice, messages and events, waiters that were to be served, and
// what feeds were to record.
//
// It keeps the records of the first few keys as they were before their first change, which shares
// their content. Beyond those it keeps a copy of the keyspace, which shares everything but makes
// each change copy the whole way to its record. Nothing is taken back unless roll_back() is called.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "coterie/server/state/data/change_journal.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

class Undo {
 public:
  static constexpr size_t records_max = 64;
  using Pushed = std::vector<std::pair<uint8_t, Bytes>>;

  // The first four outlive it. `steps_count` is kept for the caller.
  Undo(StateData& state, ApplyEffects& effects, Pushed& pushed, ChangeJournal& journal,
       size_t steps_count = 0);
  Undo(const Undo&) = delete;
  Undo& operator=(const Undo&) = delete;
  ~Undo() { note_creations(); }

  // One of these comes before every change. After save_all() none has to.
  void save(uint8_t db, const KeyPlace& place);
  // Of a string that grows, or changes in these bytes alone. A long one would have to be copied if
  // its record were kept.
  void save_bytes(uint8_t db, const KeyPlace& place, uint64_t first, uint64_t count);
  // Of a sorted set in which only this member is added, changed or removed. Keeping the record of a
  // large one would make the change copy the paths in both of its trees.
  void save_member(uint8_t db, const KeyPlace& place, std::string_view member);
  void save_all();
  // Instead of Creations::note, after the key was saved.
  void note_creation(uint8_t db, const KeyPlace& place, Revision revision);

  // Lets `outer` take back the same changes, if it is not null. REQUIRES: `outer` will be rolled back
  void stand_within(Undo* outer) { outer_ = outer; }

  void roll_back();  // no other call may follow
  size_t saved_records() const { return saved_.size(); }
  bool has_saved_all() const { return all_ != nullptr; }
  size_t steps_count() const { return steps_count_; }

 private:
  struct Saved {
    uint8_t db = 0;
    uint64_t hash = 0;
    bool existed = false;
    SharedRecord record;  // its key in any case
    Revision created;     // the last creation, which is not noted yet; 0: none
  };
  struct SavedBytes {
    uint8_t db = 0;
    Bytes key;
    Revision revision;
    size_t size = 0;  // of the string
    size_t first = 0;
    Bytes bytes;
  };
  struct SavedMember {
    uint8_t db = 0;
    Bytes key;
    Revision revision;
    Bytes member;
    std::optional<double> score;  // none: it was not there
  };
  struct All {
    Keyspace keyspace;
    Creations creations;
  };

  Saved* find(uint8_t db, const KeyPlace& place);
  void note_creations();
  void restore_bytes();
  void restore_members();

  StateData& state_;
  Undo* outer_ = nullptr;
  ApplyEffects& effects_;
  Pushed& pushed_;
  ChangeJournal& journal_;
  ChangeJournal::Mark journal_mark_;
  Revision revision_;
  size_t published_count_;
  size_t pushed_count_;
  size_t accesses_count_;
  size_t steps_count_;  // of a speculation
  // What they have of one key was taken in this order.
  std::vector<SavedBytes> saved_bytes_;
  std::vector<SavedMember> saved_members_;
  std::vector<Saved> saved_;
  std::unique_ptr<All> all_;
};

}  // namespace coterie::state
