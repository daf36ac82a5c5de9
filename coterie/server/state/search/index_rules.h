// What the callers of a Keyspace tell it about its indexes.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace coterie::state::search {

inline constexpr uint64_t any_room = INT64_MAX / 2;

// How indexes are built. It is format, because the estimate of memory follows it.
struct BuildRules {
  uint64_t bytes_a_step = 256u << 10;
  bool is_compact =
      false;  // Old::compact_indexes: FT.ALTER keeps the documents, and a build can fail
  bool may_refill = true;  // with keys that have arrived
  bool may_widen = true;
  uint64_t room = any_room;  // a build pauses before a document that needs more
};

// What the indexes take and do while keys change (Feature::charged_indexing). The numbers are format.
struct IndexAccount {
  uint64_t left() const {
    const int64_t bytes = static_cast<int64_t>(room) - grown;
    return bytes > 0 ? static_cast<uint64_t>(bytes) : 0;
  }

  uint64_t room = any_room;
  // What becomes of a document beyond it. True: its slot goes into the backlog. False: the indexes take
  // no further change, so the caller must undo all that it has changed.
  bool defers = false;
  bool is_overdrawn = false;
  int64_t grown = 0;        // with what was refused
  uint64_t steps = 0;       // of a script
  std::string misfit = {};  // the error, if no amount of room would do
};

// All that a command can have changed in a value. With neither member, that is anything.
struct Touched {
  std::span<const std::string_view> names = {};  // of a hash's fields, if every `step`th counts
  size_t step = 1;
  std::string_view path = {};  // into a JSON document
};

}  // namespace coterie::state::search
