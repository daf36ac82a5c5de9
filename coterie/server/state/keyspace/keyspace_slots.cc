// Whole slots enter and leave a Keyspace (keyspace.h). Clients wait meanwhile, so as little as possible
// is done for each key.
#include <utility>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/keyspace/keyspace_pages.h"
#include "coterie/server/state/keyspace/prefix_meter.h"
#include "coterie/server/state/keyspace/rehash.h"
#include "coterie/server/state/search/index.h"

namespace coterie::state {

namespace {

using DroppedTables = std::vector<Keyspace::SlotTable>;

// `sign`: 1 for a table that arrives, and -1 for one that leaves.
void measure_table(PrefixMeter& meter, uint8_t db, uint16_t slot, const Keyspace::SlotTable& table,
                   int64_t sign) {
  table.visit(0, [&](const SharedRecord& record) {
    const Footprint bytes = Keyspace::footprint_of(*record);
    meter.change(db, slot, record->key(), sign > 0 ? bytes : Footprint() - bytes);
    return true;
  });
}

bool free_last_table(void* garbage) {
  auto* tables = static_cast<DroppedTables*>(garbage);
  tables->pop_back();
  if (!tables->empty()) return false;
  delete tables;
  return true;
}

void put_copy_of(Keyspace& keyspace, uint8_t db, const Record& record) {
  const Record* stored = nullptr;
  keyspace.put(db, KeyPlace(record.key()), record.value, record.revision, record.deadline_ms(),
               &stored);
  stored->usage = record.usage;
}

}  // namespace

void Keyspace::set_prefix_rules(SharedPrefixRules rules) {
  rules_ = std::move(rules);
  for (Database& database : databases_) {
    for (DeadlineIndex* index : database.indexes()) index->set_prefix_rules(rules_);
  }
}

void Keyspace::rehash(const Rehash& rehash, const std::bitset<slots>& kept) {
  std::vector<std::pair<uint8_t, SharedRecord>> moving;
  for (uint8_t db = 0; db < databases && rehash.from.any(); ++db) {
    if (records(db) == 0) continue;
    for (uint16_t slot = 0; slot < slots; slot = next_used_slot(db, slot)) {
      if (!rehash.from[slot]) continue;
      rehash.visit_keys(*this, db, slot,
                        [&](const SharedRecord& record) { moving.emplace_back(db, record); });
    }
  }
  const size_t removed_before = removed_streams_.size();
  for (const auto& [db, record] : moving) erase(db, KeyPlace(record->key()), INT64_MIN);
  removed_streams_.resize(removed_before);  // their consumers must not take them for deleted
  set_prefix_rules(rehash.rules);
  for (const auto& [db, record] : moving) {
    if (kept[slot_of(record->key())]) put_copy_of(*this, db, *record);
  }
}

void Keyspace::take_keys(const Keyspace& arrived) {
  for (uint8_t db = 0; db < databases; ++db) {
    if (arrived.records(db) == 0) continue;
    for (uint16_t slot = 0; slot < slots; slot = arrived.next_used_slot(db, slot)) {
      arrived.visit_slot(db, slot, 0, [&](const Record& record) {
        put_copy_of(*this, db, record);
        return true;
      });
    }
  }
}

void Keyspace::take_slots(const Keyspace& arrived) {
  if (arrived.indexes_ != nullptr) {  // the sizes of its slots include documents
    Keyspace plain = arrived;
    plain.set_indexes({});
    return take_slots(plain);
  }
  std::bitset<slots> unindexed;
  if (version_of(arrived.rules_) != version_of(rules_)) {
    if (memory_bytes() > 0 || version_of(arrived.rules_) < version_of(rules_))
      return take_keys(arrived);
    set_prefix_rules(arrived.rules_);
  }
  for (uint8_t db = 0; db < databases; ++db) {
    if (arrived.records(db) == 0) continue;
    for (uint16_t slot = 0; slot < slots; slot = arrived.next_used_slot(db, slot)) {
      const SlotTable* table = arrived.slot_table(db, slot);
      if (table == nullptr) continue;
      const SlotTable old = exchange_table(db, slot, *table, arrived.footprint(db, slot));
      COTERIE_ASSERT(old.empty());
      if (db == 0) unindexed.set(slot);
      if (meter_ != nullptr) measure_table(meter_for_write(), db, slot, *table, 1);
    }
    Database& own = databases_[db];
    const Database& other = arrived.databases_[db];
    own.deadlines.merge(other.deadlines);
    own.hashes.by_only_time.merge(other.hashes.by_only_time);
    own.hashes.by_first_field.merge(other.hashes.by_first_field);
    own.hashes.by_last_field.merge(other.hashes.by_last_field);
    own.hashes.by_last_field_and_key.merge(other.hashes.by_last_field_and_key);
  }
  for (size_t i = 0; i < indexes().size() && unindexed.any(); ++i) add_to_backlog(i, unindexed);
}

void Keyspace::drop_slots(std::span<const uint16_t> dropped) {
  for (size_t i = 0; i < indexes().size(); ++i) remove_documents(i, dropped);
  DroppedTables tables;
  for (uint8_t db = 0; db < databases; ++db) {
    if (records(db) == 0) continue;
    Database& own = databases_[db];
    for (const uint16_t slot : dropped) {
      if (own.deadlines.is_apart(slot)) {
        for (DeadlineIndex* index : own.indexes()) index->drop(slot);
      } else if (!own.deadlines.empty() || !own.hashes.next_due().empty()) {
        visit_slot(db, slot, 0, [&](const Record& record) {
          forget_deadline(db, record);
          forget_fields(db, record);
          return true;
        });
      }
      if (slot_table(db, slot) == nullptr) continue;
      tables.push_back(exchange_table(db, slot, {}, {}));
      if (meter_ != nullptr) measure_table(meter_for_write(), db, slot, tables.back(), -1);
    }
  }
  if (!tables.empty()) reclaim_in_steps(new DroppedTables(std::move(tables)), free_last_table);
}

}  // namespace coterie::state
