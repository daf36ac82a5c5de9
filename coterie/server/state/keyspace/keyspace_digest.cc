// The digests of a Keyspace (keyspace.h).
#include "coterie/server/state/keyspace/keyspace_pages.h"
#include "coterie/server/state/keyspace/prefix_meter.h"

namespace coterie::state {

uint64_t Keyspace::page_digest(const Page& page) {
  if (page.digest_known) return page.digest;
  uint64_t sum = 0;
  for (unsigned i = 0; i < page_slots; ++i) {
    if (page.tables[i].empty()) continue;
    Digest digest;
    digest.add(i);
    digest.add(page.tables[i].digest());
    sum += digest.value();
  }
  auto& cached = const_cast<Page&>(page);
  cached.digest = sum;
  cached.digest_known = true;
  return sum;
}

uint64_t Keyspace::digest() const {
  Digest digest;
  for (const Database& database : databases_) {
    digest.add(database.records);
    if (database.records == 0) continue;
    for (const Page* page : database.directory->entries)
      digest.add(page == nullptr ? 0 : page_digest(*page));
  }
  if (meter_ != nullptr) meter_->add_to(digest);
  add_indexes_to(digest);
  return digest.value();
}

uint64_t Keyspace::slot_digest(uint16_t slot) const {
  Digest digest;
  for (unsigned db = 0; db < databases; ++db) {
    const SlotTable* table = slot_table(static_cast<uint8_t>(db), slot);
    if (table == nullptr) continue;
    digest.add(db);
    digest.add(table->digest());
  }
  return digest.value();
}

}  // namespace coterie::state
