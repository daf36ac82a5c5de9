// How a Keyspace finds the table of a slot. Only for the sources that implement keyspace.h.
#pragma once

#include <cstdint>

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
  Footprint bytes[page_slots] = {};  // the share of each table in footprint()
  unsigned tables_freed = 0;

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
