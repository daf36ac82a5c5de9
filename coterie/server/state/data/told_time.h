// What TIME tells: log time in microseconds, made to rise with each request that asks for it. This is a hybrid
// logical clock (Kulkarni et al. 2014, "Logical Physical Clocks"). Programs make ids and orders of it,
// and all requests of an entry have the same millisecond (docs/decisions/0013-log-time.md).
#pragma once

#include <compare>
#include <cstdint>

namespace coterie::state {

struct StateData;

// What one group has told, for the others. Its wire form is format.
struct ToldTime {
  uint64_t resets = 0;  // TimeResets::done. A reset makes all earlier times void
  int64_t us = 0;

  auto operator<=>(const ToldTime&) const = default;
};

// Saturates, with room to count on.
int64_t in_microseconds(int64_t ms);
// What the next request that asks is told.
int64_t next_time_us(int64_t now_ms, int64_t told_us);

ToldTime told_time(const StateData& state);
// Later requests are told a later time than this, and log time is raised to its millisecond.
void raise_told_time(StateData& state, int64_t us);
void hear_told_time(StateData& state, const ToldTime& told);  // the same, unless it is void here
// When the microseconds of a millisecond are used up, log time moves on too, so that TIME agrees with deadlines
// and the ids of streams. Due between requests.
void keep_up_with_told_time(StateData& state);

// Tells the time to the requests of an entry. As in Redis, it stands still within a request.
class RequestClock {
 public:
  explicit RequestClock(StateData& state) : state_(state) {}

  void begin_request() { has_told_ = false; }
  int64_t tell_us();

 private:
  StateData& state_;
  bool has_told_ = false;
};

}  // namespace coterie::state
