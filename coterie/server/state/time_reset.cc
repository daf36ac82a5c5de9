// See time_reset.h.
#include "coterie/server/state/time_reset.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/format/log_time.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

constexpr size_t leaps_kept_max = 16;  // format

constexpr CommandDefinition time_reset_definitions[] = {
    {.number = note_time_ahead_number,
     .name = "note-time-ahead",
     .arity = 2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .feature_level = first_level_of(Feature::automatic_time_resets),
     .family = Family::internal,
     .summary = "Notes how far log time is ahead of the clocks of a majority.",
     .arguments = "milliseconds"},
    {.number = follow_clocks_number,
     .name = "follow-clocks",
     .arity = 1,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .feature_level = first_level_of(Feature::automatic_time_resets),
     .traits = trait_changes_catalog,
     .family = Family::internal,
     .summary = "Asks for a reset of log time, which has stayed ahead of the clocks."},
    {.number = ask_time_reset_number,
     .name = "ask-time-reset",
     .arity = 1,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .traits = trait_changes_catalog,
     .sent_as = "coterie|resettime",
     .family = Family::internal,
     .summary = "Asks the leader of each group to set its log time back to the present."},
    {.number = reset_time_number,
     .name = "reset-time",
     .arity = 2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Sets log time back to the stamp of its entry.",
     .arguments = "request"},
};

// That before the newest leap that can be the error. Without one, an operator vouches that the clocks were
// wrong all along. But clocks that a leader has found behind may have gone wrong just then, and their
// correction would remove every key whose deadline was moved. So that takes a leap of about the same size.
Revision revision_before_error(const TimeResets& resets, int64_t error_ms) {
  Revision before = resets.ahead_since;
  for (const TimeLeap& leap : resets.leaps) {
    if (leap.span_ms >= error_ms / 2 && (resets.ahead_ms == 0 || leap.span_ms / 2 <= error_ms))
      before = leap.before;
  }
  return before;
}

// One reset: how it maps the times in the state, and where those are.
class TimeShift {
 public:
  TimeShift(StateData& state, int64_t to_ms)
      : state_(state),
        from_ms_(state.now_ms),
        to_ms_(to_ms),
        back_ms_(from_ms_ - to_ms),
        before_error_(revision_before_error(state.settings.time_resets, back_ms_)),
        // All deadlines are then the source's, and none of its keys has been removed yet.
        keeps_deadlines_(
            import_holds_expiry(state) && !state.current_import->shared &&
            (state.shard != nullptr || state.current_import->revision == state.revision)) {}

  void apply() {
    for (uint8_t db = 0; db < databases; ++db) shift_keys(db);
    shift_waiters();
    for (const auto& [id, session] : state_.sessions.all())
      state_.sessions.find(id)->heard_ms = earlier(session.heard_ms);
    if (const std::shared_ptr<const ViewLeases> views = state_.views) {
      for (ViewLease lease : views->all) {
        lease.deadline_ms = earlier(lease.deadline_ms);
        store_view(state_, std::move(lease));
      }
    }
    if (state_.current_import != nullptr) {
      auto record = std::make_shared<ImportRecord>(*state_.current_import);
      record->heard_ms = earlier(record->heard_ms);
      state_.current_import = std::move(record);
    }
    state_.settings.pause_until_ms =
        std::max<int64_t>(0, state_.settings.pause_until_ms - back_ms_);
    BackupTimes& backups = state_.settings.backups;
    backups = {std::min(backups.taken_ms, to_ms_), std::min(backups.verified_ms, to_ms_)};
    state_.settings.erasure_ms = std::min(state_.settings.erasure_ms, to_ms_);
    TimeResets& resets = state_.settings.time_resets;
    resets.total_ms = add_ms(resets.total_ms, back_ms_);
    resets.leaps.clear();
    state_.now_ms = to_ms_;
    state_.told_us = 0;
  }

 private:
  // For a time that is only ever compared with log time: it stays as far from that as it was.
  int64_t earlier(int64_t ms) const {
    return ms == no_deadline ? ms : std::max<int64_t>(add_ms(ms, -back_ms_), 0);
  }
  // For the time of something that has happened, before or during the error.
  int64_t in_the_past(int64_t ms) const { return ms > to_ms_ ? earlier(ms) : ms; }

  // A key that was written during the error may have got its deadline as a duration, as a point in time,
  // or before the error. It gets the moment at which log time would have reached it at half speed.
  int64_t new_deadline(int64_t deadline_ms, Revision written) const {
    if (keeps_deadlines_) return deadline_ms;
    if (deadline_ms <= from_ms_) return std::min(deadline_ms, to_ms_);
    const int64_t left_ms = deadline_ms - from_ms_;
    const bool is_older = written <= before_error_;
    if (is_older || left_ms >= back_ms_ || deadline_ms == no_deadline) return deadline_ms;
    return to_ms_ + 2 * left_ms;
  }

  void shift_keys(uint8_t db) {
    Keyspace& keyspace = state_.keyspace;
    if (keyspace.records(db) == 0) return;
    std::vector<Bytes> keys;
    for (uint16_t slot = 0; slot < slots; slot = keyspace.next_used_slot(db, slot)) {
      keys.clear();
      keyspace.visit_slot(db, slot, 0, [&](const Record& record) {
        if (record.usage.last_ms() > to_ms_) record.usage.set(earlier(record.usage.last_ms()));
        if (record.deadline_ms() != no_deadline || has_times_inside(record))
          keys.emplace_back(record.key());
        return true;
      });
      for (const Bytes& key : keys) shift_key(db, KeyPlace(key.view()));
    }
  }

  bool has_times_inside(const Record& record) const {
    if (!record.value.is(ValueType::stream)) return record.has_field_deadlines();
    const Stream& stream = record.value.stream().get();
    return !stream.groups.all().empty() || (shifts_messages_ && stream.producers.in_use());
  }

  void shift_key(uint8_t db, const KeyPlace& place) {
    constexpr int64_t expired_too = INT64_MIN;
    Keyspace& keyspace = state_.keyspace;
    make_room_between_keys(state_.stored_values.get(), &state_.keyspace);
    const Record* found = keyspace.find(db, place, expired_too);
    if (found == nullptr) return;
    const bool has_more = has_times_inside(*found);
    const int64_t deadline_ms = new_deadline(found->deadline_ms(), found->revision);
    if (deadline_ms != found->deadline_ms())
      keyspace.set_deadline(db, place, deadline_ms, found->revision, expired_too);
    if (!has_more) return;
    Record& record = *keyspace.find_for_write(db, place, expired_too);
    const Footprint bytes_before = Keyspace::footprint_of(record);
    keyspace.forget_fields(db, record);
    if (record.value.is(ValueType::stream)) {
      Stream& stream = record.value.stream().change();
      shift_consumers(stream.groups);
      if (shifts_messages_) shift_messages(stream.producers);
    } else {
      shift_fields(record.value.hash(), record.revision);
    }
    keyspace.note_fields(db, record);
    keyspace.update_size(db, record, bytes_before);
  }

  void shift_fields(HashValue& hash, Revision written) const {
    const HashValue frozen = hash;
    frozen.visit(0, frozen.expiring_size(), [&](const FieldText& one) {
      const int64_t old_ms = frozen.deadline_ms(one.field.view());
      const int64_t deadline_ms = new_deadline(old_ms, written);
      if (deadline_ms != old_ms) hash.set_deadline(one.field.view(), deadline_ms);
    });
  }

  void shift_consumers(StreamGroups& groups) const {
    const auto frozen = groups.all();
    frozen.visit(0, [&](const StreamGroup& old) {
      const StreamGroups::Change group = groups.change(old.name.view());
      old.consumers().visit(0, [&](const StreamConsumer& one) {
        StreamConsumer& consumer = group->consumer(one.name.view());
        consumer.seen_ms = in_the_past(one.seen_ms);
        consumer.active_ms = in_the_past(one.active_ms);
        return true;
      });
      old.pending().visit(0, [&](const PendingEntry& entry) {
        if (entry.delivered_ms > to_ms_) {
          group->assign(entry.id, group->consumer(entry.consumer.view()),
                        earlier(entry.delivered_ms), entry.deliveries);
        }
        return true;
      });
      return true;
    });
  }

  // The messages that XADD IDMP remembers keep their age, as far as their order allows.
  void shift_messages(StreamProducers& producers) const {
    const auto frozen = producers.messages();
    StreamProducers::Arrival earliest;
    frozen.visit(0, [&](StreamProducers::Message message) {
      if (message.arrival.ms > to_ms_) {
        producers.remove(message.arrival);
        message.arrival = std::max(earliest, {std::min(earlier(message.arrival.ms), to_ms_), 0});
        producers.put(message);
      }
      earliest = {message.arrival.ms, message.arrival.order + 1};
      return true;
    });
  }

  // Below level 19, those that wait to claim entries go to the end of their lines.
  void shift_waiters() {
    Waiters shifted;
    std::vector<Waiter> last;
    state_.waiters.visit(0, [&](Waiter waiter) {
      const bool claims =
          (waiter.deadline_ms != no_deadline || waiter.reservation) && waits_to_claim(waiter);
      if (waiter.reservation) waiter.reservation->until_ms = earlier(waiter.reservation->until_ms);
      waiter.deadline_ms = earlier(waiter.deadline_ms);
      if (claims)
        waiter.command = with_earlier_timeout(CommandView::trusted(waiter.command.view()));
      if (claims && !state_.has(Feature::automatic_time_resets)) {
        last.push_back(std::move(waiter));
      } else {
        shifted.restore(std::move(waiter));
      }
      return true;
    });
    shifted.restore_last_id(state_.waiters.last_id());
    for (Waiter& waiter : last) shifted.add(std::move(waiter));
    state_.waiters = std::move(shifted);
  }

  // A waiting XREADGROUP ... CLAIM has the end of its timeout as the argument of its last BLOCK.
  Payload with_earlier_timeout(const CommandView& command) const {
    std::vector<std::string_view> args;
    command.args(args);
    size_t place = 0;
    for (size_t i = 0; i + 1 < args.size() && !same_word(args[i], "streams"); ++i) {
      if (same_word(args[i], "block")) place = i + 1;
      if (!same_word(args[i], "noack")) i += same_word(args[i], "group") ? 2 : 1;
    }
    const std::string end = std::to_string(
        earlier(place == 0 ? no_deadline : parse_integer(args[place]).value_or(no_deadline)));
    if (place != 0) args[place] = end;
    PayloadBuilder out;
    encode_command(out, command.command(), command.db(), args, command.caller());
    return out.take();
  }

  StateData& state_;
  const int64_t from_ms_, to_ms_, back_ms_;
  const Revision before_error_;
  const bool keeps_deadlines_;
  const bool shifts_messages_ = !state_.predates(Old::time_resets_of_messages);
};

}  // namespace

std::span<const CommandDefinition> time_reset_commands() { return time_reset_definitions; }

void note_time_ahead(StateData& state, const CommandView& command) {
  const int64_t ahead_ms = command.argc() == 1 ? parse_integer(command.arg(0)).value_or(-1) : -1;
  if (ahead_ms < 0 || !state.has(Feature::automatic_time_resets)) return;
  TimeResets& resets = state.settings.time_resets;
  if (std::exchange(resets.ahead_ms, ahead_ms) == 0) resets.ahead_since = state.revision;
  if (ahead_ms == 0) resets.ahead_since = {};
}

void ask_time_reset(StateData& state, ReplyBuilder& reply) {
  TimeResets& resets = state.settings.time_resets;
  ++resets.asked;
  resets.catalog = state.shard == nullptr ? 0 : state.shard->catalog_version;
  reply.simple("OK");
}

bool is_time_reset_due(const StateData& state) {
  return state.settings.time_resets.pending() &&
         (state.shard == nullptr || !state.shard->locks.holds_any());
}

bool time_reset_bars_lock(const StateData& state, uint64_t catalog) {
  const TimeResets& resets = state.settings.time_resets;
  return resets.pending() || catalog < std::min(resets.catalog, state.shard->catalog_version);
}

void reset_time(StateData& state, const CommandView& command, int64_t present_ms) {
  TimeResets& resets = state.settings.time_resets;
  const int64_t number = command.argc() == 1 ? parse_integer(command.arg(0)).value_or(0) : 0;
  const auto request = static_cast<uint64_t>(number);
  if (request <= resets.done || request > resets.asked) return;
  resets.done = request;
  if (present_ms > 0 && state.now_ms - present_ms > time_reset_ms_least) {
    COTERIE_COVERAGE_MARK("time reset: log time is set back");
    TimeShift(state, present_ms).apply();
  }
  resets.ahead_ms = 0;
  resets.ahead_since = {};
}

void note_time_passed(StateData& state, int64_t before_ms, Revision before) {
  if (state.predates(Old::time_resets)) return;
  TimeResets& resets = state.settings.time_resets;
  if (const int64_t span_ms = state.now_ms - before_ms;
      span_ms > TimeLeap::span_ms_least && before_ms > 0) {
    std::erase_if(resets.leaps, [&](const TimeLeap& leap) { return leap.span_ms <= span_ms; });
    if (resets.leaps.size() >= leaps_kept_max) resets.leaps.erase(resets.leaps.begin());
    resets.leaps.push_back({span_ms, before});
  }
  // The revision may have skipped to a wrong time: here, or in a group that has shared a transaction.
  if (resets.done > 0) {
    resets.revision_lead_ms =
        std::max(resets.revision_lead_ms, time_of_revision_floor(state.revision) - state.now_ms);
  }
}

}  // namespace coterie::state
