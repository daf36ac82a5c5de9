// Moving the records of a Keyspace (keyspace.h) without changing them: the walk of a Mover, and change_form().
#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/keyspace/keyspace_pages.h"

namespace coterie::state {

void Keyspace::change_form(uint8_t db, const KeyPlace& place, Value value) {
  const uint16_t slot = slot_of(place);
  SlotTable& table = page_for_write(db, slot).tables[slot % page_slots];
  SharedRecord& shared = *table.find_for_write(RecordTraits::Probe{place.key},
                                               RecordTraits::place_of_hash(place.hash));
  note_change(place, shared.get());
  const Footprint before = footprint_of(*shared);
  const auto address = DeadlineIndex::address_of(shared.get());
  const Record& record = shared.assign(place.key, std::move(value), shared->deadline_ms());
  follow(db, record, address);
  resize(db, slot, record.key(), footprint_of(record) - before);
}

bool Keyspace::defragment(Mover& mover) {
  return mover.each(databases + (indexes_ != nullptr ? 1 : 0), [&](uint64_t db) {
    if (db == databases) return defragment_indexes(mover);
    const auto lists = databases_[db].indexes();
    const auto move_index = [&](uint64_t i) { return lists[i]->defragment(mover); };
    return mover.in_turn([&] { return mover.each(lists.size(), move_index); },
                         [&] { return defragment_records(mover, static_cast<uint8_t>(db)); });
  });
}

bool Keyspace::defragment_records(Mover& mover, uint8_t db) {
  Directory*& directory = databases_[db].directory;
  if (directory == nullptr || directory->references > 1) return true;
  mover.offer(directory);
  const auto move_record = [&](SharedRecord& one) { return defragment_record(mover, db, one); };
  return mover.each(pages, [&](uint64_t number) {
    Page*& page = directory->entries[number];
    if (page == nullptr || page->references > 1) return true;
    mover.offer(page);
    return page->records == 0 || mover.each(page_slots, [&](uint64_t slot) {
      return page->tables[slot].defragment(mover, move_record);
    });
  });
}

bool Keyspace::defragment_record(Mover& mover, uint8_t db, SharedRecord& record) {
  constexpr size_t pieces_of_search = 3;
  const auto address = DeadlineIndex::address_of(record.get());
  const bool is_done = record.defragment(mover);
  if (DeadlineIndex::address_of(record.get()) == address) return is_done;
  follow_in_indexes(db, *record, address);
  if (record->deadline_ms() != no_deadline) mover.count(pieces_of_search);
  if (record->has_field_deadlines()) mover.count(2 * pieces_of_search);
  return is_done;
}

}  // namespace coterie::state
