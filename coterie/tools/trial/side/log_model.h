// What one log must hold, as a list of the changes that it was given. Those that it has reported as synced are
// certain. Of the others, a crash may keep any number from the front.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "coterie/base/entry.h"

namespace coterie::trial {

class LogModel {
 public:
  // `number`: of the write. The entry replaces all from its index on.
  void write(uint64_t number, const Entry& entry);
  // A snapshot at this index replaces the log.
  void reset(uint64_t number, Index snapshot);
  void confirm(uint64_t synced_number);

  Index last() const { return last_; }
  // The entries up to it are certain, and no change that is under way replaces them.
  Index settled() const;
  const Entry& at(Index index) const { return certain_.entries.at(index); }
  bool is_confirmed() const { return open_.empty(); }

  // A start has found these entries behind a snapshot. Returns the number of the first write that is lost, or
  // UINT64_MAX. None: no crash explains them. The next confirm() makes these entries certain.
  std::optional<uint64_t> restart(Index snapshot, Term term, const std::vector<Entry>& found);

 private:
  struct Change {
    uint64_t number = 0;
    Index index;
    std::optional<Entry> entry;  // none: a reset
  };
  struct Content {
    void apply(const Change& change);
    bool continues(Index snapshot, Term term) const;

    Index anchor;  // of the last reset
    std::map<Index, Entry> entries;
  };

  Content certain_;
  std::deque<Change> open_;
  Index last_;
};

inline bool is_same_entry(const Entry& one, const Entry& other) {
  return one.bytes.view() == other.bytes.view();
}

}  // namespace coterie::trial
