// The delta of a stream (value_commands.h), with the commands that Redis sends to its own replicas. The key
// may hold quite another stream than before, so nothing is taken for granted.
#include <algorithm>
#include <map>
#include <utility>

#include "coterie/server/state/edits/tree_changes.h"
#include "coterie/server/state/follow/value_commands.h"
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

// It reads no stored block, and says no in doubt.
bool is_same_block(const StreamBlock& a, const StreamBlock& b) {
  if (a.base != b.base || a.packed.is_stored() != b.packed.is_stored()) return false;
  return a.packed.is_stored() ? a.packed.stored().name == b.packed.stored().name
                              : same_bytes(a.packed.bytes(), b.packed.bytes());
}

bool is_same_delivery(const PendingEntry& a, const PendingEntry& b) {
  return a.id == b.id && a.delivered_ms == b.delivered_ms && a.deliveries == b.deliveries &&
         same_bytes(a.consumer, b.consumer);
}

// Each private function returns false to pause or to give up.
class StreamDelta : public ValueCommands {
 public:
  StreamDelta(std::string_view key, const Stream& before, const Stream& after, bool is_for_standby)
      : key_(key), before_(before), after_(after), is_for_standby_(is_for_standby) {}

  Progress write(CommandWriter& out) override {
    if (write_entries(out) && write_groups(out) && write_producers(out)) return Progress::done;
    return has_given_up_ ? Progress::gave_up : Progress::paused;
  }

 private:
  struct GroupPosition {
    bool has_begun = false;
    TreePosition pending, consumers;
  };

  bool give_up() { return has_given_up_ = true, false; }

  bool write_entries(CommandWriter& out) {
    if (has_entries_) return true;
    const auto put = [&](const StreamBlock* old, const StreamBlock* now) {
      return write_block(out, old, now);
    };
    if (!visit_changes(before_.entries.blocks(), after_.entries.blocks(), blocks_, out.budget(),
                       is_same_block, put))
      return false;
    out.command("XTRIM", key_, "MAXLEN", after_.entries.size());
    out.command("XSETID", key_, after_.last_id, "ENTRIESADDED", after_.entries_added,
                "MAXDELETEDID", after_.highest_deleted);
    return has_entries_ = true;
  }

  // What lies before the first entry that stays is left to XTRIM.
  bool write_block(CommandWriter& out, const StreamBlock* old, const StreamBlock* now) {
    if (now == nullptr && blocks_.after == 0) return true;
    const auto want = [&](WantedValues& wanted) {
      for (const StreamBlock* block : {old, now}) {
        if (block != nullptr && block->packed.is_stored()) wanted.add(block->packed.stored());
      }
    };
    if (!out.has_values(want)) return false;
    // The read-ahead may have had no room for the second.
    const ValuePin pins[] = {ValuePin((old != nullptr ? old : now)->packed),
                             ValuePin((now != nullptr ? now : old)->packed)};
    const auto old_entries = entries_by_id(old), new_entries = entries_by_id(now);
    out.budget().charge((old_entries.size() + new_entries.size()) * EditWriter::work_of_element);
    for (const auto& [id, entry] : old_entries) {
      if (const auto kept = new_entries.find(id); kept != new_entries.end()) {
        if (kept->second.names != entry.names || kept->second.values != entry.values)
          return give_up();
      } else if (blocks_.after > 0 || id > new_entries.begin()->first) {
        if (id > after_.highest_deleted) return give_up();
        out.command("XDEL", key_, id);
      }
    }
    for (const auto& [id, entry] : new_entries) {
      if (old_entries.contains(id)) continue;
      if (id <= before_.last_id) return give_up();
      out.begin(3 + 2 * entry.pairs());
      out.words("XADD", key_, id);
      entry.visit([&](std::string_view field, std::string_view value) { out.words(field, value); });
    }
    return true;
  }

  bool write_groups(CommandWriter& out) {
    const auto same = [](const StreamGroup& a, const StreamGroup& b) {
      return a.last_delivered == b.last_delivered && a.entries_read == b.entries_read &&
             a.consumers().shares_all_with(b.consumers()) &&
             a.pending().shares_all_with(b.pending()) && same_bytes(a.name, b.name);
    };
    const auto put = [&](const StreamGroup* old, const StreamGroup* now) {
      if (now == nullptr) return out.command("XGROUP", "DESTROY", key_, old->name.view()), true;
      if (now->entries_read > after_.entries_added) return give_up();  // Redis 8 would lower it
      if (!std::exchange(group_.has_begun, true)) {
        out.command("XGROUP", old != nullptr ? "SETID" : "CREATE", key_, now->name.view(),
                    now->last_delivered, "ENTRIESREAD",
                    now->entries_read ? static_cast<int64_t>(*now->entries_read) : -1);
      }
      const StreamGroup none;
      if (!write_group(out, old != nullptr ? *old : none, *now)) return false;
      group_ = {};
      return true;
    };
    return visit_changes(before_.groups.all(), after_.groups.all(), groups_, out.budget(), same,
                         put);
  }

  bool write_group(CommandWriter& out, const StreamGroup& before, const StreamGroup& after) {
    const std::string_view name = after.name.view();
    const auto put_entry = [&](const PendingEntry* old, const PendingEntry* now) {
      if (old != nullptr && old->is_released() && !is_for_standby_) return give_up();
      if (now == nullptr) return out.command("XACK", key_, name, old->id), true;
      return write_claim(out, name, *now);
    };
    const auto same_name = [](const StreamConsumer& a, const StreamConsumer& b) {
      return same_bytes(a.name, b.name);
    };
    const auto put_consumer = [&](const StreamConsumer* old, const StreamConsumer* now) {
      now != nullptr ? out.command("XGROUP", "CREATECONSUMER", key_, name, now->name.view())
                     : out.command("XGROUP", "DELCONSUMER", key_, name, old->name.view());
      return true;
    };
    return visit_changes(before.pending(), after.pending(), group_.pending, out.budget(),
                         is_same_delivery, put_entry) &&
           visit_changes(before.consumers(), after.consumers(), group_.consumers, out.budget(),
                         same_name, put_consumer);
  }

  // XCLAIM can neither release an entry, nor make one pending that the stream has lost.
  bool write_claim(CommandWriter& out, std::string_view group, const PendingEntry& entry) {
    if ((entry.is_released() && !is_for_standby_) || entry.deliveries > INT64_MAX ||
        after_.entries.size() == 0)
      return give_up();
    const auto want = [&](WantedValues& wanted) {
      want_blocks(after_.entries, {entry.id, entry.id}, StreamOrder::rising, 1, wanted);
    };
    if (!out.has_values(want)) return false;
    if (!after_.entries.find(entry.id)) return give_up();
    if (entry.is_released()) {
      out.command("XNACK", key_, group, "FAIL", "IDS", "1", entry.id, "RETRYCOUNT",
                  entry.deliveries, "FORCE");
      return true;
    }
    out.command("XCLAIM", key_, group, entry.consumer.view(), "0", entry.id, "TIME",
                entry.delivered_ms, "RETRYCOUNT", entry.deliveries, "FORCE", "JUSTID");
    return true;
  }

  // A standby forgets old messages by itself, a moment after its primary.
  bool write_producers(CommandWriter& out) {
    using Message = StreamProducers::Message;
    if (!is_for_standby_ || !after_.producers.in_use()) return true;
    const StreamProducers::Retention& retention = after_.producers.retention();
    const bool is_reset = before_.producers.retention() != retention;
    if (is_reset && !std::exchange(has_retention_, true))
      out.command("XCFGSET", key_, "IDMP-DURATION", retention.duration_s, "IDMP-MAXSIZE",
                  retention.messages);
    const auto same = [](const Message& a, const Message& b) {
      return a.arrival == b.arrival && a.entry == b.entry;
    };
    const auto put = [&](const Message* /*old*/, const Message* now) {
      if (now != nullptr)
        out.command("XIDMPRECORD", key_, now->producer.view(), now->name.view(), now->entry);
      return true;
    };
    const StreamProducers none;
    return visit_changes((is_reset ? none : before_.producers).messages(),
                         after_.producers.messages(), messages_, out.budget(), same, put);
  }

  const std::string_view key_;
  const Stream &before_, &after_;
  const bool is_for_standby_;
  bool has_retention_ = false, has_entries_ = false, has_given_up_ = false;
  TreePosition blocks_, groups_, messages_;
  GroupPosition group_;  // of the one at groups_
};

bool are_same_producers(const StreamProducers& a, const StreamProducers& b) {
  return a.retention() == b.retention() && a.messages().shares_all_with(b.messages());
}

}  // namespace

std::unique_ptr<ValueCommands> stream_delta(std::string_view key, const Stream& before,
                                            const Stream& after, rdb::Target target) {
  const bool can_set_counters =
      before.last_id <= after.last_id && before.highest_deleted <= after.highest_deleted &&
      after.highest_deleted <= after.last_id && after.entries_added <= INT64_MAX;
  const bool holds_producers =
      std::max(target.stream_format(before), target.stream_format(after)) >=
      rdb::StreamFormat::redis_8_6;
  // No command makes a stream forget its producers.
  const bool can_set_producers =
      target.is_coterie()
          ? after.producers.added >= before.producers.added &&
                (after.producers.in_use() || !before.producers.in_use())
          : !holds_producers || are_same_producers(before.producers, after.producers);
  if (!can_set_counters || !can_set_producers) return nullptr;
  return std::make_unique<StreamDelta>(key, before, after, target.is_coterie());
}

}  // namespace coterie::state::follow
