// See translation.h.
#include "coterie/server/state/follow/translation.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"

namespace coterie::state::follow {

namespace {

// A record is also copied when its value goes to the disk or comes back, or the node installs a snapshot.
bool is_only_copied(const Record& old, const Record& now) {
  const bool is_quick = old.value.is_stored() || now.value.is_stored() ||
                        old.value.has_stored_leaves() || now.value.has_stored_leaves() ||
                        std::max(old.value.content_bytes(), now.value.content_bytes()) <= 4'096;
  return old.revision == now.revision && old.deadline_ms() == now.deadline_ms() && is_quick &&
         old.value.digest() == now.value.digest();
}

bool has_same_content(const Record& old, const Record& now) {
  return old.deadline_ms() == now.deadline_ms() && old.value.type() == now.value.type() &&
         old.value.digest() == now.value.digest();
}

uint64_t records_in(const FollowedData& data, uint8_t db) {
  uint64_t records = data.keyspace.records(db);
  for (const Keyspace& other : data.of_other_groups) records += other.records(db);
  return records;
}

const Keyspace& holder_of(const FollowedData& data, uint8_t db, uint16_t slot) {
  for (const Keyspace& other : data.of_other_groups) {
    if (other.slot_size(db, slot) > 0) return other;
  }
  return data.keyspace;
}

const Keyspace::SlotTable& table_in(const FollowedData& data, uint8_t db, uint16_t slot) {
  static const Keyspace::SlotTable none;
  const Keyspace::SlotTable* table = holder_of(data, db, slot).slot_table(db, slot);
  return table != nullptr ? *table : none;
}

uint16_t next_slot_in(const FollowedData& data, uint8_t db, uint16_t slot) {
  return data.of_other_groups.empty() ? data.keyspace.next_used_slot(db, slot) : slot + 1;
}

const Record* find_in(const FollowedData& data, uint8_t db, const KeyPlace& place) {
  return holder_of(data, db, data.keyspace.slot_of(place)).find(db, place, data.now_ms);
}

}  // namespace

Translation::Translation(FollowedCopy held, rdb::Target target)
    : target_(target),
      losses_(target),
      before_(std::make_shared<FollowedData>()),
      after_(std::move(held)) {
  compare_copies();
}

// A sharded standby would have to carry a renamed value from group to group within one transaction.
Translation::Translation(FollowedCopy held)
    : target_(rdb::Target::coterie()),
      losses_(target_),
      after_(std::move(held)),
      may_rename_(after_->of_other_groups.empty()) {}

void Translation::begin_iteration(FollowedCopy next) {
  COTERIE_ASSERT(iteration_ended());
  before_ = std::exchange(after_, std::move(next));
  only_surveys_ = false;
  compare_copies();
}

Payload Translation::next(size_t work_max) {
  CommandWriter out(work_max, wanted_);
  if (write_keys(out)) {
    write_libraries(out);
    wanted_.clear();
    keys_ = {};
    before_ = nullptr;
  }
  return out.take();
}

bool Translation::lacks_values() const {
  const auto is_closed = [](const FollowedCopy& copy) {
    return copy != nullptr && copy->stored_values != nullptr &&
           copy->stored_values->storage() == nullptr;
  };
  return is_closed(before_) || is_closed(after_) || wanted_.are_beyond_repair();
}

void Translation::compare_copies() {
  const FollowedData &before = *before_, &after = *after_;
  std::vector<KeyDiffer::Table> tables;
  for (uint8_t db = 0; db < databases; ++db) {
    if (records_in(after, db) == 0) {
      if (records_in(before, db) > 0) flushed_.push_back(db);
      continue;
    }
    for (uint16_t slot = 0, old_slot = 0, new_slot = 0; slot < slots;) {
      const Keyspace::SlotTable &old = table_in(before, db, slot), &now = table_in(after, db, slot);
      if (!old.shares_all_with(now)) tables.push_back({db, slot, old, now});
      if (old_slot <= slot) old_slot = next_slot_in(before, db, slot);
      if (new_slot <= slot) new_slot = next_slot_in(after, db, slot);
      slot = std::min(old_slot, new_slot);
    }
  }
  const bool has_same_slots = before.keyspace.prefix_rules() == after.keyspace.prefix_rules();
  keys_ = KeyDiffer(std::move(tables), may_rename_ && !only_surveys_ && has_same_slots);
}

bool Translation::write_keys(CommandWriter& out) {
  for (const uint8_t db : std::exchange(flushed_, {})) {
    select(out, db);
    out.command("FLUSHDB", "ASYNC");
    losses_.flush(db);
  }
  const auto rename = [&](const KeyDiffer::Rename& one) { return write_rename(out, one); };
  return keys_.resume(out, rename, [&](uint8_t db, const Record* old, const Record* now) {
    if (!only_surveys_ && !write_key(out, db, old, now)) return false;
    out.charge(WorkBudget::work_of_edit);
    if (!target_.is_coterie()) losses_.replace_key(db, old, now);
    return true;
  });
}

bool Translation::write_rename(CommandWriter& out, const KeyDiffer::Rename& rename) {
  const auto& [db, from, to, replaced] = rename;
  if (!is_held(&from, *before_) || !is_held(&from, *after_)) return false;
  select(out, db);
  out.command("RENAME", from.key(), to.key());
  if (!target_.is_coterie()) {
    losses_.replace_key(db, &from, nullptr);
    losses_.replace_key(db, replaced, &to);
  }
  return true;
}

// The follower may or may not have a key that has expired. It hides that by itself.
bool Translation::is_held(const Record* record, const FollowedData& data) const {
  return record != nullptr && !record->expired(data.now_ms) &&
         is_exported(record->value.type(), target_);
}

bool Translation::write_key(CommandWriter& out, uint8_t db, const Record* old, const Record* now) {
  if (!is_held(now, *after_)) {
    if (old == nullptr || !is_exported(old->value.type(), target_)) return true;
    // Under other prefix rules, the key may have gone to another slot.
    if (before_->keyspace.prefix_rules() != after_->keyspace.prefix_rules() &&
        is_held(find_in(*after_, db, KeyPlace(old->key())), *after_))
      return true;
    select(out, db);
    return out.command("UNLINK", old->key()), true;
  }
  const std::string_view key = now->key();
  if (value_ == nullptr && is_held(old, *before_)) {
    if (target_.is_coterie() ? has_same_content(*old, *now) : is_only_copied(*old, *now))
      return true;
    value_ = value_delta(key, old->value, now->value, target_);
  }
  select(out, db);
  Progress progress = value_ != nullptr ? value_->write(out) : Progress::gave_up;
  if (progress == Progress::gave_up) {
    value_ = whole_value(key, now->value, after_->now_ms, target_);
    progress = value_->write(out);
  }
  if (progress == Progress::paused) return false;
  value_ = nullptr;
  if (now->deadline_ms() != no_deadline) {
    out.command("PEXPIREAT", key, now->deadline_ms());
  } else if (old != nullptr && old->deadline_ms() != no_deadline) {
    out.command("PERSIST", key);
  }
  return true;
}

// All are loaded again, because a function may have moved from one library to another.
void Translation::write_libraries(CommandWriter& out) {
  if (before_->libraries.digest() == after_->libraries.digest()) return;
  const Libraries loadable = losses_.replace_libraries(after_->libraries);
  if (only_surveys_) return;
  out.command("FUNCTION", "FLUSH");
  for (uint64_t rank = 0; rank < loadable.size(); ++rank)
    out.command("FUNCTION", "LOAD", loadable.at(rank).source.view());
}

void Translation::select(CommandWriter& out, uint8_t db) {
  if (std::exchange(selected_db_, db) != db) out.command("SELECT", selected_db_);
}

}  // namespace coterie::state::follow
