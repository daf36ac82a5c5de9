// Who has last written each key of database 0 in one round of a standby. The standby gets only the differences,
// so its follower puts these notes in front of them, for the history of the standby's backup
// (docs/formats/import.md#the-writers-of-a-round).
#pragma once

#include <cstdint>
#include <set>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/operate/undo/cause.h"

namespace coterie::undo {

class WriterNotes {
 public:
  static constexpr size_t keys_max = 100'000;  // further ones get no note

  void add(std::string_view key, const Cause& cause);
  void add_for_all(const Cause& cause);  // of FLUSHDB or SWAPDB
  // The arguments of `standby-writers`, one for each command. None: the standby has no notes, and needs none.
  std::vector<Payload> take_pieces();

  void read(std::string_view piece);              // a malformed one clears the notes
  const Cause* find(std::string_view key) const;  // nullptr: it is not known

 private:
  void clear();

  std::set<Cause> causes_;
  std::unordered_map<uint64_t, const Cause*> by_hash_;
  const Cause* of_others_ = nullptr;
  bool has_given_notes_ = true;  // in the last round, which may have been another follower's
};

}  // namespace coterie::undo
