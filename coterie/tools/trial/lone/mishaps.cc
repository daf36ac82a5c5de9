// See mishaps.h.
#include "coterie/tools/trial/lone/mishaps.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/time_reset.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::trial::lone {

namespace {

const state::Record* same_key_in(const state::State& other, uint8_t db, const state::Record& one) {
  return other.data().keyspace.find(db, state::KeyPlace(one.key()), other.now_ms());
}

// While one hash is lost, the expired fields of the others may stay too.
uint64_t live_digest(const state::Value& value, int64_t now_ms) {
  if (!value.is(state::ValueType::hash)) return value.digest();
  const state::HashValue& hash = value.hash();
  uint64_t sum = 0;
  hash.visit(hash.expired(now_ms), hash.size(), [&](const state::FieldText& one) {
    sum += state::ExpiringFieldTraits::digest(one, hash.deadline_ms(one.field.view()));
  });
  return sum;
}

// Compares the times in a state before and after a reset.
struct ResetTimes {
  // The clocks were wrong all along, so a deadline that would come too late is moved.
  bool is_deadline(int64_t old_ms, int64_t new_ms) const {
    const bool is_moved = old_ms != state::no_deadline && old_ms - from_ms < from_ms - to_ms;
    return new_ms == (is_moved ? to_ms + 2 * (old_ms - from_ms) : old_ms);
  }
  bool is_past(int64_t old_ms, int64_t new_ms) const {
    return new_ms == (old_ms > to_ms ? old_ms - (from_ms - to_ms) : old_ms);
  }

  bool fit(const state::Record& old, const state::Record& now) const {
    bool right = is_deadline(old.deadline_ms(), now.deadline_ms()) && old.revision == now.revision;
    if (old.value.is(state::ValueType::stream))
      return right && fit(old.value.stream().get(), now.value.stream().get());
    if (!old.has_field_deadlines()) return right && old.value.digest() == now.value.digest();
    const state::HashValue& hash = old.value.hash();
    hash.visit(hash.expired(from_ms), hash.size(), [&](const state::FieldText& one) {
      const std::string_view field = one.field.view();
      right &= is_deadline(hash.deadline_ms(field), now.value.hash().deadline_ms(field));
    });
    return right;
  }

  bool fit(const state::Stream& old, const state::Stream& now) const {
    bool right = old.producers.messages().size() == now.producers.messages().size();
    now.producers.messages().visit(
        0, [&](const auto& message) { return right &= message.arrival.ms <= to_ms; });
    old.groups.all().visit(0, [&](const state::StreamGroup& group) {
      const state::StreamGroup& other = *now.groups.all().find(group.name.view());
      group.consumers().visit(0, [&](const state::StreamConsumer& one) {
        const state::StreamConsumer& same = *other.consumers().find(one.name.view());
        return right &=
               is_past(one.seen_ms, same.seen_ms) && is_past(one.active_ms, same.active_ms);
      });
      group.pending().visit(0, [&](const state::PendingEntry& one) {
        const state::PendingEntry& same = *other.pending().find(one.id);
        return right &=
               is_past(one.delivered_ms, same.delivered_ms) && one.deliveries == same.deliveries;
      });
      return right;
    });
    return right;
  }

  int64_t from_ms, to_ms;
};

std::vector<int64_t> time_left_to_wait(const state::State& state) {
  std::vector<int64_t> all;
  state.data().waiters.visit(0, [&](const state::Waiter& waiter) {
    if (waiter.deadline_ms != state::no_deadline)
      all.push_back(waiter.deadline_ms - state.now_ms());
    if (waiter.reservation && waiter.reservation->reserves())
      all.push_back(waiter.reservation->until_ms - state.now_ms());
    return true;
  });
  return all;
}

}  // namespace

SalvagedCopy::SalvagedCopy(const state::State& unharmed, Random& random)
    : state_(unobserved_copy(unharmed)) {
  disk_.sweep(state_, state::ValueSweep::Goal::store_all, 1 << 20);
  visit_records(state_, [&](uint8_t, const state::Record& record) {
    if (record.value.is_stored() && random.chance(0.3)) disk_.lose(record.value.stored());
  });
  disk_.values->is_beyond_repair = disk_.values->has_no_peers = true;
}

Wrong SalvagedCopy::apply(const Entry& entry, const state::State& unharmed) {
  disk_.values->salvage = &salvage_;
  const auto [is_possible, doubt] = salvage_.prepare(state_, entry);
  is_in_doubt_ = !is_possible || !doubt.empty();
  if (state::ApplyEffects effects; !is_in_doubt_) state_.apply(entry, effects);
  disk_.values->salvage = nullptr;
  if (is_in_doubt_) return {};
  if (disk_.would_have_halted) return "a salvaged entry needs a lost value";
  Wrong wrong;
  const auto compare = [&](const state::Record* right, const state::Record* held) {
    if (held != nullptr && state::has_missing_content(held->value)) return;
    if (right == nullptr || held == nullptr || right->deadline_ms() != held->deadline_ms() ||
        (right->value.digest() != held->value.digest() &&
         live_digest(right->value, unharmed.now_ms()) !=
             live_digest(held->value, unharmed.now_ms())))
      wrong = fmt::format("after a salvage without doubt, key {} is neither right nor lost",
                          (right != nullptr ? right : held)->key());
  };
  visit_records(unharmed, [&](uint8_t db, const state::Record& one) {
    if (!one.expired(unharmed.now_ms())) compare(&one, same_key_in(state_, db, one));
  });
  visit_records(state_, [&](uint8_t db, const state::Record& one) {
    if (!one.expired(state_.now_ms())) compare(same_key_in(unharmed, db, one), &one);
  });
  return wrong;
}

Wrong wrong_time_reset(const state::State& before, int64_t back_ms) {
  state::State asked = unobserved_copy(before);
  execute(asked, internal_request(state::ask_time_reset_number, {}));
  // Without the leaps of this run, which could pass for the error.
  state::StateData data = asked.data();
  data.settings.time_resets.leaps.clear();
  state::State after(std::move(data));
  const ResetTimes times{before.now_ms(), before.now_ms() - back_ms};
  state::ApplyEffects effects;
  after.apply(
      leaders_entry_for(after, times.to_ms, internal_request(state::reset_time_number, {"1"})),
      effects);
  if (after.now_ms() != times.to_ms || after.keys() != asked.keys())
    return "a reset of log time leaves wrong keys, or a wrong time";
  if (time_left_to_wait(after) != time_left_to_wait(asked))
    return fmt::format("a reset of log time leaves waiters {} ms instead of {}",
                       time_left_to_wait(after), time_left_to_wait(asked));
  Wrong wrong;
  int64_t first_deadline_ms = state::no_deadline;
  visit_records(asked, [&](uint8_t db, const state::Record& old) {
    if (old.expired(times.from_ms)) return;
    const state::Record* now = same_key_in(after, db, old);
    if (now == nullptr || !times.fit(old, *now)) {
      wrong = fmt::format("a reset of log time leaves wrong times in key {}", old.key());
      return;
    }
    first_deadline_ms = std::min(first_deadline_ms, now->deadline_ms());
    if (now->has_field_deadlines())
      first_deadline_ms = std::min(first_deadline_ms, now->value.hash().first_deadline_ms());
  });
  if (!wrong && after.data().keyspace.next_deadline_ms() != first_deadline_ms)
    return "after a reset of log time, the index of deadlines does not begin with the first";
  return wrong;
}

}  // namespace coterie::trial::lone
