// What the running transaction has done to the keys that feeds cover: one note for each key, however
// often it changes. When the transaction ends, changes/feed_writer.h turns the notes into entries.
// An Undo takes back the notes along with the changes, so undone work reaches no feed.
//
// It is no part of the state: no note outlasts its transaction.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

struct StateData;

struct ChangeNote {
  enum class Kind : uint8_t { key, flush, swap };

  Kind kind = Kind::key;
  uint8_t db = 0;
  bool existed = false;  // perhaps as an expired record, whose removal readers have yet to learn
  bool changed = false;
  bool replaced = false;  // the value does not stem from the one before
  uint32_t serial = 0;    // of the mark under which it was last saved
  uint16_t slot = 0;
  uint64_t hash = 0;
  Bytes key;
  Bytes event;  // as in a keyspace notification
  // The earlier value, unless it is a string or so small that every feed records the new one whole.
  std::optional<Value> before;
  // Not empty: only these elements can have changed, and `before` has no others. That spares a large
  // value the copying of its shared nodes.
  std::set<std::string, std::less<>> named;
  // Of a string: the number of edits whose place is not known, and the bytes that the others wrote.
  int64_t other_edits = 0;
  uint64_t written_first = UINT64_MAX, written_end = 0;
};

// The elements that a command can change in a hash, set or sorted set: every `step`th of `words`.
struct NamedElements {
  std::span<const std::string_view> words = {};  // none: they are not known
  size_t step = 1;
};

class ChangeJournal {
 public:
  // A moment to return to.
  struct Mark {
    size_t notes = 0, saved = 0;
    std::array<uint32_t, databases> first_valid = {};
  };

  explicit ChangeJournal(const StateData& state) : state_(state) {}

  // Comes before every change of a key. REQUIRES of this and the next three: the state has feeds
  void before_change(uint8_t db, const KeyPlace& place, const NamedElements& elements = {});
  // The core has removed the key, or fields of it.
  void note_loss(uint8_t db, std::string_view key, std::string_view event);
  void note_all_keys(uint8_t db, ChangeNote::Kind kind);
  void note_event(uint8_t db, std::string_view key, std::string_view event);
  // The note of a key, to be changed. nullptr: no feed covers the key, or it has not been touched.
  ChangeNote* find(uint8_t db, std::string_view key);

  Mark mark();
  void return_to(const Mark& mark);

  bool empty() const { return notes_.empty(); }
  // In the order of first changes, without those that a later flush or swap has made void.
  template <class Visit>
  void visit(Visit&& visit) const {
    for (size_t i = 0; i < notes_.size(); ++i) {
      if (i + 1 >= first_valid_[notes_[i].db]) visit(notes_[i]);
    }
  }
  void clear();

 private:
  static constexpr size_t searched_notes = 8;  // the first so many are not in the index

  // nullptr: no feed covers the key
  ChangeNote* add(uint8_t db, const KeyPlace& place, const NamedElements& elements = {});
  std::optional<size_t> index_of(uint8_t db, std::string_view key) const;
  void store_if_short(Value& before);

  const StateData& state_;
  std::vector<ChangeNote> notes_;
  std::set<std::pair<uint64_t, size_t>> by_hash_;
  std::array<uint32_t, databases> first_valid_ = {};  // one behind the last flush or swap
  std::vector<std::pair<size_t, ChangeNote>> saved_;  // as they were at a mark
  uint32_t serial_ = 0;
  uint64_t copied_bytes_ = 0;  // into earlier values
};

}  // namespace coterie::state
