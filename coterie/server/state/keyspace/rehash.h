// One step of a change of the prefix rules (prefix_rules.h): the next rules, and where the keys are that
// get another slot by them.
#pragma once

#include <bitset>
#include <cstdint>
#include <string>

#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

struct Rehash {
  SharedPrefixRules rules = {};
  // Those keys have this prefix, are in these slots, and have places from `low` up to but not including `high`.
  std::string prefix = {};
  std::bitset<slots> from = {};
  uint64_t low = 0;
  uint64_t high = PartialRule::places;

  // Calls visit(const SharedRecord&) for those of one slot, in order, and with the expired ones.
  template <class Visit>
  void visit_keys(const Keyspace& keyspace, uint8_t db, uint16_t slot, const Visit& visit) const {
    const Keyspace::SlotTable* table = keyspace.slot_table(db, slot);
    if (table == nullptr || low >= high) return;
    uint64_t rank = keys_below(*table, low);
    const uint64_t end = keys_below(*table, high);
    table->visit(rank, [&](const SharedRecord& record) {
      if (rank++ == end) return false;
      if (record->key().starts_with(prefix) && slot_under(rules.get(), record->key()) != slot)
        visit(record);
      return true;
    });
  }

  static uint64_t keys_below(const Keyspace::SlotTable& table, uint64_t place) {
    return place >= PartialRule::places ? table.size() : table.rank_of_place(place);
  }
};

}  // namespace coterie::state
