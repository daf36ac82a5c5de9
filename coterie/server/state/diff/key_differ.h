// A KeyDiffer finds the keys that differ between two versions of some slots. It does not matter how they have
// changed: by a command, a flush, an exchange of databases, eviction or expiry.
//
// It can first look for large values that have gone from one key to another. That is a guess from their types,
// sizes and digests. A wrong guess only costs output: each rename is applied to the first version, and whatever
// then differs is yielded as usual.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "coterie/server/state/diff/tree_changes.h"
#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

class KeyDiffer {
 public:
  // The records of one slot of one database.
  struct Table {
    uint8_t db = 0;
    uint16_t slot = 0;
    Keyspace::SlotTable before = {}, after = {};
  };
  // Within one database. The value keeps its deadline, and gets the revision that its new key has in the end.
  struct Rename {
    uint8_t db;
    const Record &from, &to;
    const Record* replaced;  // nullptr: the new key did not exist
  };
  // False: the encoder declines, and the value is yielded as a new one.
  using RenameEncoder = std::function<bool(const Rename&)>;
  // Either record may be nullptr. False: the KeyDiffer stops, and yields the same key again when it is resumed.
  using KeyEncoder = std::function<bool(uint8_t db, const Record* old, const Record* now)>;

  KeyDiffer() = default;
  // REQUIRES with `finds_renames`: each key has the same slot in both versions
  KeyDiffer(std::vector<Table> tables, bool finds_renames)
      : tables_(std::move(tables)), surveyed_{finds_renames ? 0 : tables_.size()} {}

  // Goes on while `work` has room. True: all changes have been yielded, and the first versions are released.
  bool resume(WorkBudget& work, const RenameEncoder& rename, const KeyEncoder& encode);

  const std::vector<Table>& tables() const { return tables_; }
  // Calls visit(const Record&) -> bool for the second version from the next key on, until it returns false.
  void visit_ahead(const std::function<bool(const Record&)>& visit) const;

 private:
  struct Position {
    size_t table = 0;
    TreePosition at = {};
  };
  struct PlacedRecord {
    size_t table;
    SharedRecord record;
  };
  using Likeness = std::tuple<uint8_t, ValueType, uint64_t, uint64_t>;  // db, type, size, digest

  bool walk(Position& position, WorkBudget& work, const KeyEncoder& visit);
  bool survey(WorkBudget& work);
  bool match(WorkBudget& work, const RenameEncoder& rename);
  std::optional<Likeness> likeness_of(const PlacedRecord& one, WorkBudget& work) const;
  void rename_nearest(const PlacedRecord& arrival, const Likeness& likeness,
                      const RenameEncoder& rename);

  std::vector<Table> tables_;
  Position surveyed_, yielded_;
  // Large values that have left their keys, and changed keys that hold large values.
  std::vector<PlacedRecord> departures_, arrivals_;
  std::map<Likeness, PlacedRecord> sources_;  // the departures whose digests are known
};

// Calls `digest`, which takes the digest of `value`, with a limit on its work. None: `work` has no more room.
// The trees keep what they have computed, so the next call gets further.
std::optional<uint64_t> digest_in_steps(const Value& value, WorkBudget& work,
                                        const std::function<uint64_t()>& digest);

}  // namespace coterie::state
