// See clock_watch.h.
#include "coterie/server/shard/groups/clock_watch.h"

#include <algorithm>

#include "coterie/server/node/messages/status.h"
#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::shard {

namespace {

// A data group hears only its members' clocks, so the control group's time must confirm them.
bool is_ahead_of_clocks(const Groups& groups, GroupId group) {
  const node::StateSummary own = groups.summary(group);
  return own.ahead_ms > node::log_time_ahead_ms_tolerated &&
         (group == state::control_group ||
          own.now_ms - groups.summary(state::control_group).now_ms >
              state::TimeLeap::span_ms_least);
}

}  // namespace

// Each node tells its clock every second. The second after that is for the leaders' notes. Smaller steps are
// not noted.
Instant ClockWatch::step_known_at(Now now) const {
  constexpr int64_t step_ms_least = 2'000;
  const bool went_back = now.wall.ms - now.monotonic.ms_floor() + step_ms_least < wall_lead_ms_;
  return went_back ? now.monotonic + seconds(2) : step_known_at_;
}

// Otherwise a group gets the catalog only with a client's request. An idle one would keep its wrong time, and
// its keys would expire early.
void ClockWatch::pass_reset_on(const Groups& groups, const SendCatalog& send_catalog) {
  if (groups.catalog() == nullptr) return;
  const uint64_t asked = groups.catalog()->settings().time_resets.asked;
  if (asked == 0) return;
  for (const GroupId group : groups.led_here()) {
    uint64_t& known = known_resets_[group];
    if (known >= asked || !groups.summary(group).has_keys) continue;
    known = groups.snapshot(group)->settings().time_resets.asked;
    if (known < asked) send_catalog(group);
  }
}

void ClockWatch::look(Groups& groups, const SendCatalog& send_catalog) {
  const Now clocks = groups.now();
  const Instant now = clocks.monotonic;
  step_known_at_ = step_known_at(clocks);
  wall_lead_ms_ = clocks.wall.ms - now.ms_floor();
  if (now < look_at_) return;
  look_at_ = now + milliseconds(500);
  pass_reset_on(groups, send_catalog);
  if (std::ranges::none_of(groups.led_here(),
                           [&](GroupId group) { return is_ahead_of_clocks(groups, group); }))
    return ahead_since_.reset();
  if (!ahead_since_) ahead_since_ = now;
  if (now - asked_at_ > seconds(3'600)) patience_ = usual_patience;
  if (now - *ahead_since_ < patience_) return;
  // Transactions can bring a wrong time back from another group, and each such leap ends leases.
  patience_ = patience_ * 2;
  asked_at_ = now;
  ahead_since_.reset();
  groups.write(state::control_group, *state::command_by_number(state::follow_clocks_number), {},
               [](const Response& /*reply*/) {});
}

}  // namespace coterie::shard
