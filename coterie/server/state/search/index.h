// An index belongs to database 0 of a Keyspace, which keeps it in step with the keys (docs/decisions/0093-search.md).
#pragma once

#include <bitset>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/format/slot.h"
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

struct Index {
  bool is_named(std::string_view name) const;  // also by an alias
  bool is_about(const Record& record) const;

  SharedSchema schema;
  std::vector<std::string> aliases = {};
  Backlog backlog = Backlog::of_everything();
  Postings postings = {};
};

}  // namespace search

}  // namespace coterie::state
