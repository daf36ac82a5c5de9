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

// None: `out` has no more room. The trees keep what they have computed, so the next call gets further.
std::optional<uint64_t> key_digest_in_steps(uint8_t db, const SharedRecord* record,
                                            EditWriter& out) {
  if (record == nullptr) return 0;
  constexpr uint64_t bytes_in_step = 256 << 10, bytes_in_work = 64;
  const Value& value = (*record)->value;
  const uint64_t element_bytes =
      value.content_bytes() / std::max<uint64_t>(value.elements(), 1) + 64;
  const auto allowed = static_cast<int64_t>(bytes_in_step / element_bytes + 1);
  do {
    tree::digest_allowance = {.elements = allowed};
    const uint64_t digest = digest_of_key(db, **record);
    const tree::DigestAllowance left = std::exchange(tree::digest_allowance, {});
    if (!left.interrupted) return digest;
    out.charge(static_cast<uint64_t>(allowed - left.elements) * element_bytes / bytes_in_work + 1);
  } while (out.has_room());
  return std::nullopt;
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

void SlotSender::begin_round(const Keyspace& keyspace) {
  COTERIE_ASSERT(round_ended());
  std::vector<Table> sent = std::exchange(tables_, {});
  keys_ = 0;
  auto old = sent.begin();
  for (uint8_t db = 0; db < databases; ++db) {
    if (keyspace.records(db) == 0 && (old == sent.end() || old->db != db)) continue;
    for (const uint16_t slot : slots_) {
      Table table{db, slot};
      if (old != sent.end() && old->db == db && old->slot == slot)
        table.before = std::move(old++->after);
      table.after = frozen_table(keyspace, db, slot);
      keys_ += table.after.size();
      if (!table.before.empty() || !table.after.empty()) tables_.push_back(std::move(table));
    }
  }
  next_table_ = 0;
  round_work_ = 0;
  written_ = false;
}

Payload SlotSender::next(size_t work_max) {
  if (unsent_.empty() && !written_) {
    PayloadBuilder bytes;
    // The last edit goes beyond the limit, and should not need a piece of its own.
    EditWriter out(bytes, work_max - work_max / 4);
    written_ = write(out);
    round_work_ += out.work();
    unsent_ = bytes.take();
  }
  if (unsent_.size() <= work_max) return std::exchange(unsent_, {});
  Payload piece = unsent_.slice(0, work_max);
  unsent_ = unsent_.slice(work_max, unsent_.size() - work_max);
  return piece;
}

void SlotSender::want_values(size_t work_max, WantedValues& wanted) const {
  uint64_t bytes = 0, rank = at_.after;
  const ValueEdits* begun = value_.get();
  for (size_t i = next_table_; i < tables_.size() && bytes < work_max; ++i, rank = 0) {
    if (rank >= tables_[i].after.size()) continue;
    tables_[i].after.visit(rank, [&](const SharedRecord& record) {
      bytes += begun != nullptr ? begun->want_values(record->value, work_max - bytes, wanted)
                                : want_content(record->value, 0, work_max - bytes, wanted);
      begun = nullptr;
      return bytes < work_max;
    });
  }
}

uint64_t SlotSender::digest() const { return digest_of_keys(keys_, digest_sum_); }

bool SlotSender::write(EditWriter& out) {
  // A record that a frozen table shares is copied before it changes.
  const auto same = [](const SharedRecord& a, const SharedRecord& b) { return a.get() == b.get(); };
  for (; next_table_ < tables_.size(); ++next_table_, at_ = {}) {
    Table& table = tables_[next_table_];
    const auto put = [&](const SharedRecord* old, const SharedRecord* now) {
      return write_key(out, table.db, old, now);
    };
    if (!table.before.shares_all_with(table.after) &&
        !visit_changes(table.before, table.after, at_, out, same, put))
      return false;
    table.before.clear();
  }
  return true;
}

bool SlotSender::write_key(EditWriter& out, uint8_t db, const SharedRecord* old,
                           const SharedRecord* now) {
  if (value_ == nullptr) {
    const auto old_digest = key_digest_in_steps(db, old, out);
    const auto new_digest = old_digest ? key_digest_in_steps(db, now, out) : std::nullopt;
    if (!new_digest) return false;
    digest_sum_ += *new_digest - *old_digest;
    if (now == nullptr) return out.put(EditKind::remove_key, db, (*old)->key()), true;
    const Record& record = **now;
    const Value *before = old != nullptr ? &(*old)->value : nullptr, *after = &record.value;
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
