// See translation.h.
#include "coterie/server/state/follow/translation.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/follow/repetition.h"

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

bool shares_all(const FollowedData& data, const StateData& state) {
  for (uint8_t db = 0; db < databases; ++db) {
    if (data.keyspace.records(db) != state.keyspace.records(db)) return false;
    for (uint16_t slot = 0; slot < slots; slot = state.keyspace.next_used_slot(db, slot)) {
      const Keyspace::SlotTable* table = state.keyspace.slot_table(db, slot);
      if (table != nullptr && !table->shares_all_with(table_in(data, db, slot))) return false;
    }
  }
  return data.libraries.digest() == state.libraries.digest();
}

Translation::Translation(FollowedCopy held, rdb::Target target)
    : target_(target), losses_(target), last_(std::move(held)) {
  legs_.push_back({Leg::Way::survey, std::make_shared<FollowedData>(), last_});
}

Translation::Translation(FollowedCopy held)
    : target_(rdb::Target::coterie()), losses_(target_), last_(std::move(held)) {}

void Translation::begin_iteration(FollowedCopy next, const BulkCommands& between) {
  COTERIE_ASSERT(iteration_ended());
  const bool counts_losses = !target_.is_coterie();
  for (const auto& command : between) {
    std::vector<std::string> words = repetition_of(*command, target_);
    if (words.empty()) continue;
    legs_.push_back(
        {Leg::Way::changes, std::exchange(last_, command->after), command->before, counts_losses});
    legs_.push_back({Leg::Way::repetition, command->before, command->after, counts_losses, command,
                     std::move(words)});
  }
  legs_.push_back({Leg::Way::changes, last_, next, counts_losses});
  last_ = std::move(next);
}

void Translation::begin_repair(std::span<const FollowedCopy> possible) {
  COTERIE_ASSERT(iteration_ended());
  selected_db_ = -1;
  for (size_t i = 1; i < possible.size(); ++i)
    legs_.push_back({Leg::Way::whole_values, possible[i - 1], possible[i], false});
  legs_.push_back({Leg::Way::changes, possible.back(), last_, false});
}

Payload Translation::next(size_t work_max) {
  CommandWriter out(work_max, wanted_);
  do {
    if (!std::exchange(leg_has_begun_, true)) begin_leg(out);
    if (!write_keys(out)) break;
    write_libraries(out);
    wanted_.clear();
    keys_ = {};
    legs_.pop_front();
    leg_has_begun_ = false;
  } while (!legs_.empty() && out.has_room());
  return out.take();
}

bool Translation::lacks_values() const {
  const auto is_closed = [](const FollowedCopy& copy) {
    return copy->stored_values != nullptr && copy->stored_values->storage() == nullptr;
  };
  const auto has_closed = [&](const Leg& leg) {
    return is_closed(leg.before) || is_closed(leg.after);
  };
  return is_closed(last_) || std::ranges::any_of(legs_, has_closed) || wanted_.are_beyond_repair();
}

void Translation::begin_leg(CommandWriter& out) {
  const Leg& leg = legs_.front();
  if (leg.way == Leg::Way::repetition) {
    select(out, leg.command->db);
    out.begin(leg.words.size());
    for (const std::string& word : leg.words) out.words(word);
    if (leg.command->keys.empty() && !losses_.concerns_keys()) return;
  }
  if (leg.before != leg.after) compare_copies(out);
}

void Translation::compare_copies(CommandWriter& out) {
  std::vector<KeyDiffer::Table> tables;
  for (uint8_t db = 0; db < databases; ++db) {
    if (records_in(before(), db) + records_in(after(), db) == 0) continue;
    // A Redis may have FLUSHDB disabled, so it gets that only if a client has sent it. In a standby
    // it must not remove a staged round.
    if (target_.is_coterie() && records_in(after(), db) == 0 && db != staged_round_db) {
      select(out, db);
      out.command("FLUSHDB", "ASYNC");
      continue;
    }
    uint64_t compared = 0;
    for (uint16_t slot = 0, old_slot = 0, new_slot = 0; slot < slots; ++compared) {
      const Keyspace::SlotTable &old = table_in(before(), db, slot),
                                &now = table_in(after(), db, slot);
      if (!old.shares_all_with(now)) tables.push_back({db, slot, old, now});
      if (old_slot <= slot) old_slot = next_slot_in(before(), db, slot);
      if (new_slot <= slot) new_slot = next_slot_in(after(), db, slot);
      slot = std::min(old_slot, new_slot);
    }
    out.charge(compared);
  }
  // A sharded standby would have to carry a renamed value from group to group within one transaction.
  const bool may_rename = legs_.front().way == Leg::Way::changes &&
                          before().of_other_groups.empty() && after().of_other_groups.empty() &&
                          before().keyspace.prefix_rules() == after().keyspace.prefix_rules();
  keys_ = KeyDiffer(std::move(tables), may_rename);
}

bool Translation::needs_commands(uint8_t db, std::string_view key) const {
  const Leg& leg = legs_.front();
  if (leg.way != Leg::Way::repetition) return leg.way != Leg::Way::survey;
  const auto is_it = [&](const BulkCommand::Key& one) { return one.db == db && one.name == key; };
  return !leg.command->keys.empty() && std::ranges::none_of(leg.command->keys, is_it);
}

bool Translation::write_keys(CommandWriter& out) {
  const auto rename = [&](const KeyDiffer::Rename& one) { return write_rename(out, one); };
  return keys_.resume(out, rename, [&](uint8_t db, const Record* old, const Record* now) {
    if (needs_commands(db, (now != nullptr ? now : old)->key()) && !write_key(out, db, old, now))
      return false;
    out.charge(WorkBudget::work_of_edit);
    if (legs_.front().counts_losses) losses_.replace_key(db, old, now);
    return true;
  });
}

bool Translation::write_rename(CommandWriter& out, const KeyDiffer::Rename& rename) {
  const auto& [db, from, to, replaced] = rename;
  if (!is_held(&from, before()) || !is_held(&from, after())) return false;
  select(out, db);
  out.command("RENAME", from.key(), to.key());
  if (legs_.front().counts_losses) {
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
  if (!is_held(now, after())) {
    if (old == nullptr || !is_exported(old->value.type(), target_)) return true;
    // Under other prefix rules, the key may have gone to another slot.
    if (before().keyspace.prefix_rules() != after().keyspace.prefix_rules() &&
        is_held(find_in(after(), db, KeyPlace(old->key())), after()))
      return true;
    select(out, db);
    return out.command("UNLINK", old->key()), true;
  }
  const std::string_view key = now->key();
  if (value_ == nullptr && is_held(old, before())) {
    if (target_.is_coterie() ? has_same_content(*old, *now) : is_only_copied(*old, *now))
      return true;
    if (legs_.front().way != Leg::Way::whole_values)
      value_ = value_delta(key, old->value, now->value, after().now_ms, target_);
  }
  select(out, db);
  Progress progress = value_ != nullptr ? value_->write(out) : Progress::gave_up;
  if (progress == Progress::gave_up) {
    value_ = whole_value(key, now->value, after().now_ms, target_);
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

// All that go are removed first, because a function may have moved from one library to another.
void Translation::write_libraries(CommandWriter& out) {
  const Leg& leg = legs_.front();
  if (before().libraries.digest() == after().libraries.digest()) return;
  if (leg.counts_losses) losses_.replace_libraries(after().libraries);
  if (leg.way == Leg::Way::survey) return;
  rdb::Manifest ignored;
  const Libraries wanted = survey_libraries(after().libraries, target_, ignored);
  Libraries held;
  if (target_.is_coterie() || leg.way == Leg::Way::whole_values || wanted.size() == 0) {
    out.command("FUNCTION", "FLUSH");
  } else {
    held = survey_libraries(before().libraries, target_, ignored);
  }
  const auto lacks = [](const Libraries& all, const Library& one) {
    const Library* found = all.find(one.name.view());
    return found == nullptr || !same_bytes(found->source, one.source);
  };
  for (uint64_t rank = 0; rank < held.size(); ++rank) {
    if (lacks(wanted, held.at(rank))) out.command("FUNCTION", "DELETE", held.at(rank).name.view());
  }
  for (uint64_t rank = 0; rank < wanted.size(); ++rank) {
    if (lacks(held, wanted.at(rank)))
      out.command("FUNCTION", "LOAD", wanted.at(rank).source.view());
  }
}

void Translation::select(CommandWriter& out, uint8_t db) {
  if (std::exchange(selected_db_, db) != db) out.command("SELECT", selected_db_);
}

}  // namespace coterie::state::follow
