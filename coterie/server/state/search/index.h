// An index belongs to database 0 of a Keyspace, which keeps it in step with the keys (docs/decisions/0093-search.md).
#pragma once

#include <bitset>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/search/index_rules.h"
#include "coterie/server/state/search/postings.h"

namespace coterie::state {

class Record;

namespace search {

// The keys that were there before the index, or have arrived with their slots, and are not in it yet. Each
// entry adds some, and meanwhile a query examines the others itself. It is replicated.
struct Backlog {
  using Slots = std::bitset<state::slots>;

  static Backlog of_everything();
  bool empty() const { return slots == nullptr; }
  bool has(uint16_t slot, uint64_t place) const {
    return !empty() && (*slots)[slot] && (slot != begun_slot || place >= next_place);
  }

  std::shared_ptr<const Slots> slots = nullptr;
  uint16_t begun_slot = 0;
  uint64_t next_place = 0;  // in that slot, as RecordTraits::place
};

// The wire form is format.
struct Definition {
  std::vector<std::string> words, aliases;
};

// After FT.ALTER, the documents get the new fields in a pass of their own. Meanwhile those in its backlog have only
// the `settled` fields, and the others the `added` ones. If the schema has even more, another pass follows.
struct Widening {
  uint16_t settled = 0, added = 0;  // how many fields. Both are 0 if no pass is due
  Backlog backlog = {};
};

// The next key of a backlog did not fit. The build goes on when there is this room, or the key's slot is smaller.
struct Pause {
  uint64_t room = 0, slot_bytes = 0;
};

// It is replicated, except for the form of its postings.
struct Index {
  enum class Build : uint8_t {
    complete,  // it has had all keys once
    first,
    failed,  // there was not enough memory, so it has no documents, and refuses queries
  };

  bool is_named(std::string_view name) const;  // also by an alias
  bool is_about(const Record& record) const;
  bool may_be_changed_by(const Touched& touched) const;
  bool has_work(const BuildRules& rules) const;
  const Backlog& due_backlog() const { return backlog.empty() ? widening.backlog : backlog; }
  size_t fields_of(uint16_t slot, uint64_t place) const;  // that the document of such a key has
  void widen_from(size_t fields);  // begins a pass, unless the schema has no more

  SharedSchema schema;
  std::vector<std::string> aliases = {};
  Backlog backlog = Backlog::of_everything();
  Widening widening = {};
  Build build = Build::complete;
  Postings postings = {};
  Pause pause = {};
};

std::string failed_index_error(const Schema& schema);                        // for a query
std::string missed_key_error(const Schema& schema, const Document& misfit);  // likewise
std::string misfit_error(const Schema& schema, std::string_view failure);    // for a write

}  // namespace search

}  // namespace coterie::state
