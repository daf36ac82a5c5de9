// See expiry_sweep.h.
#include "coterie/server/state/sharding/expiry_sweep.h"

#include <optional>

#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

namespace {

// Nearly all locks are gone sooner, and the usual removal is cheaper.
constexpr int64_t sweep_after_ms = 100;

struct SweptKey {
  DeadlineIndex::Entry entry;
  uint8_t db = 0;
  uint8_t index = 0;
};

bool needs_sweep(const StateData& state) {
  return state.budget != nullptr && state.keyspace.next_deadline_ms() <= state.now_ms &&
         removal_time_ms(state) <= state.now_ms - sweep_after_ms;
}

// The first that is due from the sweep's place on, in the order of deadline, index and key.
std::optional<SweptKey> next_to_sweep(const StateData& state) {
  const ExpirySweep& place = state.shard->sweep;
  std::optional<SweptKey> next;
  if (place.deadline_ms > state.now_ms) return next;
  uint8_t number = 0;
  for (uint8_t db = 0; db < databases; ++db) {
    for (const DeadlineIndex* index : state.keyspace.due_indexes(db)) {
      const auto entry =
          index->first_from(add_ms(place.deadline_ms, number < place.index ? 1 : 0),
                            number == place.index ? std::string_view(place.key) : "");
      if (entry && entry->deadline_ms <= (next ? next->entry.deadline_ms - 1 : state.now_ms))
        next = SweptKey{*entry, db, number};
      ++number;
    }
  }
  return next;
}

}  // namespace

void sweep_expired(StateData& state, uint64_t most, const Keyspace::Lost& on_loss,
                   const Keyspace::Removed& before_loss) {
  if (!needs_sweep(state)) return;
  ExpirySweep& place = shard_for_write(state).sweep;
  while (most > 0) {
    const std::optional<SweptKey> next = next_to_sweep(state);
    if (!next) {
      // Keys that were passed over may have been unlocked. The more they are, the later it looks again.
      if (state.steady_ms() < place.restart_at_ms) return;
      place = {.restart_at_ms = add_ms(state.steady_ms(), sweep_after_ms)};
      --most;
      continue;
    }
    place.deadline_ms = next->entry.deadline_ms;
    place.index = next->index;
    place.key = next->entry.record->key();
    if (is_locked(state, KeyPlace(place.key))) {
      place.key.push_back('\0');  // the next possible key
      place.restart_at_ms = add_ms(place.restart_at_ms, 1);
      --most;
    } else {
      if (next->entry.record->has_field_deadlines()) before_loss(next->db, place.key);
      on_loss(next->db, place.key,
              state.keyspace.remove_due(next->db, place.key, state.now_ms, most, state.revision));
    }
  }
}

bool is_sweep_behind(const StateData& state) {
  return needs_sweep(state) && next_to_sweep(state).has_value();
}

}  // namespace coterie::state
