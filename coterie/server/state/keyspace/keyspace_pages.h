// How a Keyspace finds the table of a slot. Only for the sources that implement keyspace.h.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "coterie/server/state/containers/from_malloc.h"
#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

// The tables of 128 neighbouring slots; shared between copies.
struct Keyspace::Page : FromMalloc {
  uint32_t references = 1;
  bool digest_known = false;
  uint64_t digest = 0;
  uint64_t records = 0;
  SlotTable tables[page_slots];
  // The share of each table in footprint(). Few have derived bytes, and with them a page would exceed 8 KiB.
  std::array<uint64_t, 6> bytes[page_slots] = {};
  std::vector<uint64_t> derived_bytes;  // empty: all are 0
  unsigned tables_freed = 0;

  Footprint footprint(unsigned table) const {
    const auto& [nominal, heap, storable, unstored, lately_storable, directory] = bytes[table];
    const uint64_t derived = derived_bytes.empty() ? 0 : derived_bytes[table];
    return {nominal, heap, storable, unstored, lately_storable, directory, derived};
  }

  void grow(unsigned table, Footprint growth) {
    const auto [nominal, heap, storable, unstored, lately_storable, directory, derived] =
        footprint(table) + growth;
    bytes[table] = {nominal, heap, storable, unstored, lately_storable, directory};
    if (growth.derived == 0) return;
    derived_bytes.resize(page_slots);
    derived_bytes[table] = derived;
  }

  static bool free_next_table(void* garbage) {
    auto* page = static_cast<Page*>(garbage);
    SlotTable& table = page->tables[page->tables_freed++];
    page->records -= table.size();
    table.clear();
    if (page->records > 0) return false;
    delete page;
    return true;
  }
};

struct Keyspace::Directory : FromMalloc {
  uint32_t references = 1;
  Page* entries[pages] = {};
};

}  // namespace coterie::state
