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
      after_(std::move(held)) {}

Translation::Translation(FollowedCopy held)
    : target_(rdb::Target::coterie()), losses_(target_), after_(std::move(held)) {}

void Translation::begin_round(FollowedCopy next) {
  COTERIE_ASSERT(round_ended());
  before_ = std::exchange(after_, std::move(next));
  only_surveys_ = false;
  db_ = 0;
}

Payload Translation::next(size_t work_max) {
  CommandWriter out(work_max, wanted_);
  if (write_keys(out)) {
    write_libraries(out);
    wanted_.clear();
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

bool Translation::write_keys(CommandWriter& out) {
  const FollowedData &before = *before_, &after = *after_;
  for (; db_ < databases; ++db_, slot_ = 0) {
    if (records_in(after, db_) == 0) {
      if (records_in(before, db_) == 0) continue;
      select(out);
      out.command("FLUSHDB", "ASYNC");
      losses_.flush(db_);
      continue;
    }
    for (uint16_t old_slot = 0, new_slot = 0; slot_ < slots; at_ = {}) {
      if (!write_slot(out)) return false;
      if (old_slot <= slot_) old_slot = next_slot_in(before, db_, slot_);
      if (new_slot <= slot_) new_slot = next_slot_in(after, db_, slot_);
      slot_ = std::min(old_slot, new_slot);
    }
  }
  return true;
}

bool Translation::write_slot(CommandWriter& out) {
  const Keyspace::SlotTable *before = holder_of(*before_, db_, slot_).slot_table(db_, slot_),
                            *after = holder_of(*after_, db_, slot_).slot_table(db_, slot_);
  if (before == after || (before != nullptr && after != nullptr && before->shares_all_with(*after)))
    return true;
  const auto same = [](const SharedRecord& a, const SharedRecord& b) { return a.get() == b.get(); };
  const auto put = [&](const SharedRecord* old_one, const SharedRecord* new_one) {
    const Record *old = old_one != nullptr ? old_one->get() : nullptr,
                 *now = new_one != nullptr ? new_one->get() : nullptr;
    if (!only_surveys_ && !write_key(out, old, now)) return false;
    out.budget().charge(EditWriter::work_of_edit);
    if (!target_.is_coterie()) losses_.replace_key(db_, old, now);
    return true;
  };
  const Keyspace::SlotTable none;
  return visit_changes(before != nullptr ? *before : none, after != nullptr ? *after : none, at_,
                       out.budget(), same, put);
}

// The follower may or may not have a key that has expired. It hides that by itself.
bool Translation::is_held(const Record* record, const FollowedData& data) const {
  return record != nullptr && !record->expired(data.now_ms) &&
         is_exported(record->value.type(), target_);
}

bool Translation::write_key(CommandWriter& out, const Record* old, const Record* now) {
  if (!is_held(now, *after_)) {
    if (old == nullptr || !is_exported(old->value.type(), target_)) return true;
    // Under other prefix rules, the key may have gone to another slot.
    if (before_->keyspace.prefix_rules() != after_->keyspace.prefix_rules() &&
        is_held(find_in(*after_, db_, KeyPlace(old->key())), *after_))
      return true;
    select(out);
    return out.command("UNLINK", old->key()), true;
  }
  const std::string_view key = now->key();
  if (value_ == nullptr && is_held(old, *before_)) {
    if (target_.is_coterie() ? has_same_content(*old, *now) : is_only_copied(*old, *now))
      return true;
    value_ = value_delta(key, old->value, now->value, target_);
  }
  select(out);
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

void Translation::select(CommandWriter& out) {
  if (std::exchange(selected_db_, db_) != db_) out.command("SELECT", selected_db_);
}

}  // namespace coterie::state::follow
