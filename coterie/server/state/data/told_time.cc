// See told_time.h.
#include "coterie/server/state/data/told_time.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

int64_t in_microseconds(int64_t ms) {
  return std::clamp<int64_t>(ms, 0, INT64_MAX / 2'000) * 1'000;
}

int64_t next_time_us(int64_t now_ms, int64_t told_us) {
  return std::max(in_microseconds(now_ms), told_us + 1);
}

ToldTime told_time(const StateData& state) {
  return {state.settings.time_resets.done, state.told_us};
}

void raise_told_time(StateData& state, int64_t us) {
  if (state.predates(Old::rising_time)) return;
  state.told_us = std::max(state.told_us, std::min(us, in_microseconds(INT64_MAX)));
  keep_up_with_told_time(state);
}

void hear_told_time(StateData& state, const ToldTime& told) {
  if (told.resets == state.settings.time_resets.done) raise_told_time(state, told.us);
}

void keep_up_with_told_time(StateData& state) {
  state.now_ms = std::max(state.now_ms, (state.told_us + 1) / 1'000);
}

int64_t RequestClock::tell_us() {
  if (!std::exchange(has_told_, true)) state_.told_us = next_time_us(state_.now_ms, state_.told_us);
  return state_.told_us;
}

}  // namespace coterie::state
