// The commands for the changes of a stream (value_commands.h), which are those that Redis sends to its own
// replicas. The key may hold quite another stream than before, so nothing is taken for granted.
//
// XCLAIM cannot make an entry pending that the stream has lost. So such an entry is deleted only after the
// groups are written, and one that Redis has never had is added as a placeholder first.
#include <algorithm>
#include <map>
#include <utility>

#include "coterie/server/state/follow/value_commands.h"
#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state::follow {

namespace {

std::map<StreamId, StreamEntry> entries_by_id(const StreamBlock* block) {
  std::map<StreamId, StreamEntry> entries;
  if (block == nullptr) return entries;
  StreamBlockReader reader(*block);
  for (StreamEntry entry; reader.next(entry);) entries.emplace_hint(entries.end(), entry.id, entry);
  return entries;
}

// XNACK and XIDMPRECORD.
bool has_newest_stream_commands(rdb::Target target) {
  return target.is_coterie() || target.file_version() == rdb::version_of_redis_8_8;
}

class StreamCommands : public ValueCommands {
 public:
  StreamCommands(std::string_view key, const Value& before, const Value& after, rdb::Target target)
      : key_(key),
        before_(before.stream().get()),
        after_(after.stream().get()),
        has_newest_commands_(has_newest_stream_commands(target)),
        needs_entries_of_messages_(has_newest_commands_ && !target.is_coterie() &&
                                   after_.producers.in_use()),
        survey_(after_.groups.all().empty() && !needs_entries_of_messages_
                    ? nullptr
                    : Differ::between(before, after)),
        differ_(Differ::between(before, after)) {}

  Progress write(CommandWriter& out) override {
    if (survey_ != nullptr) {
      const Progress surveyed = encode_changes(*survey_, out, [&](const ValueChange& change) {
        const auto* message = std::get_if<MessageChange>(&change);
        if (message != nullptr && !message->is_removed && needs_entries_of_messages_)
          return note_if_lost(out, message->message->entry);
        const auto* pending = std::get_if<PendingChange>(&change);
        if (pending == nullptr || pending->now == nullptr) return Progress::done;
        return note_if_lost(out, pending->now->id);
      });
      if (surveyed != Progress::done) return surveyed;
      survey_ = nullptr;
    }
    const Progress written = encode_changes(*differ_, out, [&](const ValueChange& change) {
      return std::visit([&](const auto& one) { return put(out, one); }, change);
    });
    return written == Progress::done ? finish(out) : written;
  }

 private:
  enum class Loss : uint8_t { trimmed, deleted };

  Progress note_if_lost(CommandWriter& out, StreamId id) {
    const bool is_new = id > before_.last_id;
    const auto want = [&](WantedValues& wanted) {
      for (const Stream* stream : {&after_, is_new ? &after_ : &before_}) {
        if (stream->entries.size() > 0)
          want_blocks(stream->entries, {id, id}, StreamOrder::rising, 1, wanted);
      }
    };
    if (!out.has_values(want)) return Progress::paused;
    if (after_.entries.find(id)) return Progress::done;
    const bool is_trimmed =
        after_.entries.size() == 0 || (after_.entries.block_of(id) == 0 && id < after_.first_id());
    if ((is_new ? id > after_.last_id : !before_.entries.find(id)) ||
        (!is_trimmed && id > after_.highest_deleted))
      return Progress::gave_up;
    lost_[id] = is_trimmed ? Loss::trimmed : Loss::deleted;
    return Progress::done;
  }

  // Adds the placeholders up to an id. False: `out` has no more room.
  bool add_placeholders(CommandWriter& out, StreamId last) {
    for (auto one = lost_.upper_bound(top_); one != lost_.end() && one->first <= last; ++one) {
      top_ = one->first;
      ++added_;
      out.command("XADD", key_, top_, placeholder, "");
      if (!out.has_room()) return false;
    }
    return true;
  }

  // What lies before the first entry that stays is left to XTRIM.
  Progress put(CommandWriter& out, const BlockChange& change) {
    const StreamBlock *old = change.old, *now = change.now;
    if (now == nullptr && change.rank == 0) return Progress::done;
    const auto want = [&](WantedValues& wanted) {
      for (const StreamBlock* block : {old, now}) {
        if (block != nullptr && block->packed.is_stored()) wanted.add(block->packed.stored());
      }
    };
    if (!out.has_values(want)) return Progress::paused;
    // The read-ahead may have had no room for the second.
    const ValuePin pins[] = {ValuePin((old != nullptr ? old : now)->packed),
                             ValuePin((now != nullptr ? now : old)->packed)};
    const auto old_entries = entries_by_id(old), new_entries = entries_by_id(now);
    out.charge((old_entries.size() + new_entries.size()) * WorkBudget::work_of_element);
    for (const auto& [id, entry] : old_entries) {
      if (const auto kept = new_entries.find(id); kept != new_entries.end()) {
        if (kept->second.names != entry.names || kept->second.values != entry.values)
          return Progress::gave_up;
      } else if (change.rank > 0 || id > new_entries.begin()->first) {
        if (id > after_.highest_deleted) return Progress::gave_up;
        if (!lost_.contains(id)) out.join({"XDEL", key_}, id);
      }
    }
    for (const auto& [id, entry] : new_entries) {
      if (old_entries.contains(id)) continue;
      if (id <= before_.last_id) return Progress::gave_up;
      if (id <= top_) continue;  // it was added before a pause
      if (!add_placeholders(out, id)) return Progress::paused;
      top_ = id;
      ++added_;
      out.begin(3 + 2 * entry.pairs());
      out.words("XADD", key_, id);
      entry.visit([&](std::string_view field, std::string_view value) { out.words(field, value); });
    }
    return Progress::done;
  }

  // A follower forgets old messages by itself, a moment after its primary.
  Progress put(CommandWriter& out, StreamCounters) {
    if (!add_placeholders(out, after_.last_id)) return Progress::paused;
    if (lost_.empty()) {
      if (!are_counters_set()) write_counters(out);
    } else {  // the groups need a count that is not too low, and Redis one that covers its entries
      out.command("XSETID", key_, after_.last_id, "ENTRIESADDED",
                  std::max(after_.entries_added, before_.entries.size() + added_));
    }
    const StreamProducers::Retention& retention = after_.producers.retention();
    if (has_newest_commands_ && before_.producers.retention() != retention)
      out.command("XCFGSET", key_, "IDMP-DURATION", retention.duration_s, "IDMP-MAXSIZE",
                  retention.messages);
    return Progress::done;
  }

  Progress put(CommandWriter& out, const GroupChange& change) {
    const auto [old, now] = change;
    if (now == nullptr) {
      out.command("XGROUP", "DESTROY", key_, old->name.view());
      return Progress::done;
    }
    if (now->entries_read > after_.entries_added)
      return Progress::gave_up;  // Redis 8 would lower it
    out.command("XGROUP", old != nullptr ? "SETID" : "CREATE", key_, now->name.view(),
                now->last_delivered, "ENTRIESREAD",
                now->entries_read ? static_cast<int64_t>(*now->entries_read) : -1);
    return Progress::done;
  }

  // No command sets the times of a consumer.
  Progress put(CommandWriter& out, const ConsumerChange& change) {
    const auto [group, old, now] = change;
    if (old == nullptr) out.command("XGROUP", "CREATECONSUMER", key_, group, now->name.view());
    if (now == nullptr) out.command("XGROUP", "DELCONSUMER", key_, group, old->name.view());
    return Progress::done;
  }

  // Redis may lack XNACK, and XCLAIM cannot release an entry.
  Progress put(CommandWriter& out, const PendingChange& change) {
    const auto [group, old, now] = change;
    const bool was_released = old != nullptr && old->is_released();
    const bool is_released = now != nullptr && now->is_released();
    if (((was_released || is_released) && !has_newest_commands_) ||
        (now != nullptr && now->deliveries > INT64_MAX))
      return Progress::gave_up;
    if (now == nullptr) {
      // DELCONSUMER takes a consumer's entries along.
      if (was_released ||
          after_.groups.find(group)->consumers().find(old->consumer.view()) != nullptr)
        out.join({"XACK", key_, group}, old->id);
    } else if (is_released) {
      out.command("XNACK", key_, group, "FAIL", "IDS", "1", now->id, "RETRYCOUNT", now->deliveries,
                  "FORCE");
    } else {
      out.command("XCLAIM", key_, group, now->consumer.view(), "0", now->id, "TIME",
                  now->delivered_ms, "RETRYCOUNT", now->deliveries, "FORCE", "JUSTID");
    }
    return Progress::done;
  }

  Progress put(CommandWriter& out, const MessageChange& change) {
    const StreamProducers::Message& one = *change.message;
    if (has_newest_commands_ && !change.is_removed)
      out.command("XIDMPRECORD", key_, one.producer.view(), one.name.view(), one.entry);
    return Progress::done;
  }

  static Progress put(CommandWriter&, const auto&) { return Progress::gave_up; }  // of no stream

  Progress finish(CommandWriter& out) {
    while (!lost_.empty()) {
      if (!out.has_room()) return Progress::paused;
      const auto one = lost_.extract(lost_.begin());
      if (one.mapped() == Loss::deleted) out.command("XDEL", key_, one.key());
      out.charge(WorkBudget::work_of_element);
      if (lost_.empty()) write_counters(out);
    }
    return Progress::done;
  }

  // XADD raises them by itself.
  bool are_counters_set() const {
    return top_ == after_.last_id && before_.entries_added + added_ == after_.entries_added &&
           before_.entries.size() + added_ == after_.entries.size() &&
           before_.highest_deleted == after_.highest_deleted;
  }

  void write_counters(CommandWriter& out) const {
    out.command("XTRIM", key_, "MAXLEN", after_.entries.size());
    out.command("XSETID", key_, after_.last_id, "ENTRIESADDED", after_.entries_added,
                "MAXDELETEDID", after_.highest_deleted);
  }

  const std::string_view key_;
  const Stream &before_, &after_;
  const bool has_newest_commands_;
  const bool needs_entries_of_messages_;  // in Redis, XIDMPRECORD fails without its entry
  std::unique_ptr<Differ> survey_;  // finds `lost_` before anything is written. nullptr: it is done
  const std::unique_ptr<Differ> differ_;
  std::map<StreamId, Loss> lost_;   // entries that must be claimed, but which `after_` lacks
  StreamId top_ = before_.last_id;  // of the entries that Redis has
  uint64_t added_ = 0;
};

bool are_same_producers(const StreamProducers& a, const StreamProducers& b) {
  return a.retention() == b.retention() && a.messages().shares_all_with(b.messages());
}

}  // namespace

std::unique_ptr<ValueCommands> stream_commands(std::string_view key, const Value& old_value,
                                               const Value& new_value, rdb::Target target) {
  const Stream &before = old_value.stream().get(), &after = new_value.stream().get();
  const bool can_set_counters =
      before.last_id <= after.last_id && before.highest_deleted <= after.highest_deleted &&
      after.highest_deleted <= after.last_id && after.entries_added <= INT64_MAX;
  const bool holds_producers =
      std::max(target.stream_format(before), target.stream_format(after)) >=
      rdb::StreamFormat::redis_8_6;
  // No command makes a stream forget its producers.
  const bool can_set_producers =
      has_newest_stream_commands(target)
          ? after.producers.added >= before.producers.added &&
                (after.producers.in_use() || !before.producers.in_use())
          : !holds_producers || are_same_producers(before.producers, after.producers);
  if (!can_set_counters || !can_set_producers) return nullptr;
  return std::make_unique<StreamCommands>(key, old_value, new_value, target);
}

}  // namespace coterie::state::follow
