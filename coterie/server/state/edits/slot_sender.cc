// See slot_sender.h.
#include "coterie/server/state/edits/slot_sender.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/edits/slot_receiver.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {

// None: `out` has no more room.
std::optional<uint64_t> key_digest_in_steps(uint8_t db, const Record* record, EditWriter& out) {
  if (record == nullptr) return 0;
  return digest_in_steps(record->value, out, [&] { return digest_of_key(db, *record); });
}

}  // namespace

SlotSender::SlotSender(const std::bitset<slots>& sent) {
  for (uint16_t slot = 0; slot < slots; ++slot) {
    if (sent[slot]) slots_.push_back(slot);
  }
}

SlotSender::SlotSender(const Rehash& rehash) : SlotSender(rehash.from) { rehash_ = rehash; }

Keyspace::SlotTable SlotSender::frozen_table(const Keyspace& keyspace, uint8_t db,
                                             uint16_t slot) const {
  Keyspace::SlotTable table;
  if (rehash_) {
    rehash_->visit_keys(keyspace, db, slot,
                        [&](const SharedRecord& record) { table.insert(record); });
  } else if (const auto* whole = keyspace.slot_table(db, slot)) {
    table = *whole;
  }
  return table;
}

void SlotSender::begin_iteration(const Keyspace& keyspace, bool may_rename) {
  COTERIE_ASSERT(iteration_ended());
  const std::vector<KeyDiffer::Table>& sent = keys_differ_.tables();
  std::vector<KeyDiffer::Table> tables;
  keys_ = 0;
  auto old = sent.begin();
  for (uint8_t db = 0; db < databases; ++db) {
    if (keyspace.records(db) == 0 && (old == sent.end() || old->db != db)) continue;
    for (const uint16_t slot : slots_) {
      KeyDiffer::Table table{db, slot};
      if (old != sent.end() && old->db == db && old->slot == slot) table.before = old++->after;
      table.after = frozen_table(keyspace, db, slot);
      keys_ += table.after.size();
      if (!table.before.empty() || !table.after.empty()) tables.push_back(std::move(table));
    }
  }
  keys_differ_ = KeyDiffer(std::move(tables), may_rename && !sent.empty());
  iteration_work_ = 0;
  written_ = false;
}

Payload SlotSender::next(size_t work_max) {
  if (unsent_.empty() && !written_) {
    PayloadBuilder bytes;
    // The last edit goes beyond the limit, and should not need a piece of its own.
    EditWriter out(bytes, work_max - work_max / 4);
    written_ = write(out);
    iteration_work_ += out.work();
    unsent_ = bytes.take();
  }
  if (unsent_.size() <= work_max) return std::exchange(unsent_, {});
  Payload piece = unsent_.slice(0, work_max);
  unsent_ = unsent_.slice(work_max, unsent_.size() - work_max);
  return piece;
}

void SlotSender::want_values(size_t work_max, WantedValues& wanted) const {
  uint64_t bytes = 0;
  const ValueEdits* begun = value_.get();
  keys_differ_.visit_ahead([&](const Record& record) {
    bytes += begun != nullptr ? begun->want_values(record.value, work_max - bytes, wanted)
                              : want_content(record.value, 0, work_max - bytes, wanted);
    begun = nullptr;
    return bytes < work_max;
  });
}

uint64_t SlotSender::digest() const { return digest_of_keys(keys_, digest_sum_); }

bool SlotSender::write(EditWriter& out) {
  const auto rename = [&](const KeyDiffer::Rename& one) { return write_rename(out, one), true; };
  return keys_differ_.resume(out, rename, [&](uint8_t db, const Record* old, const Record* now) {
    return write_key(out, db, old, now);
  });
}

// Earlier iterations have taken the digests of both values, so their trees are not read again.
void SlotSender::write_rename(EditWriter& out, const KeyDiffer::Rename& rename) {
  const auto& [db, from, to, replaced] = rename;
  digest_sum_ += digest_of_key(db, to) - digest_of_key(db, from);
  if (replaced != nullptr) digest_sum_ -= digest_of_key(db, *replaced);
  out.put(EditKind::rename_key, db, from.key(), to.key(), to.revision.value);
}

bool SlotSender::write_key(EditWriter& out, uint8_t db, const Record* old, const Record* now) {
  if (value_ == nullptr) {
    const auto old_digest = key_digest_in_steps(db, old, out);
    const auto new_digest = old_digest ? key_digest_in_steps(db, now, out) : std::nullopt;
    if (!new_digest) return false;
    digest_sum_ += *new_digest - *old_digest;
    if (now == nullptr) return out.put(EditKind::remove_key, db, old->key()), true;
    const Record& record = *now;
    const Value *before = old != nullptr ? &old->value : nullptr, *after = &record.value;
    if (after->is_stored() || (before != nullptr && before->is_stored())) {
      versions_ =
          std::make_unique<std::pair<Value, Value>>(before != nullptr ? *before : Value(), *after);
      versions_->first.load();
      versions_->second.load();
      before = &versions_->first;
      after = &versions_->second;
    }
    if (old != nullptr) value_ = edits_between(*before, *after);
    out.put(value_ != nullptr ? EditKind::open_old : EditKind::open_new, db, record.key(),
            static_cast<uint8_t>(record.value.type()), record.revision.value, record.deadline_ms());
    if (value_ == nullptr) value_ = edits_from_empty(*after);
  }
  if (!value_->write(out)) return false;
  value_ = nullptr;
  versions_ = nullptr;
  out.put(EditKind::close_key);
  return true;
}

}  // namespace coterie::state
