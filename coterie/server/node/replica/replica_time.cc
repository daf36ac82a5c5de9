// See replica.h. What a replica derives from log time: entries for deadlines that fall due, the
// present for reads, the floor of revisions after a cold start, and resets of log time.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/node/replica/successor_vote.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/format/leader_block.h"
#include "coterie/server/state/format/log_time.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::node {

namespace {
constexpr Duration housekeeping_interval = seconds(1);
}  // namespace

// One entry removes only so many expired keys. While nobody writes the rest needs entries too, or
// it would stay, and hide what falls due after it.
bool Replica::overdue() const {
  return state_.next_deadline_ms() <= state_.now_ms() && state_.applied() == raft_.last_index();
}

// A deadline that has fallen due on an idle cluster gets a stamp; sessions that have been silent
// are closed, but not because log time has leapt. REQUIRES: proposing()
void Replica::propose_housekeeping(Now now) {
  const int64_t due_ms = state_.next_deadline_ms();
  const bool falls_due = due_ms > newest_stamp_ms_ && due_ms <= log_time_.stamp_ms(now);
  if ((falls_due || overdue()) && !COTERIE_MUTANT("deadline-waits-for-a-write")) {
    PayloadBuilder body;
    reserve_entry_header(body);
    propose(EntryKind::stamp, body);
  }
  if (now.monotonic < housekeeping_at_) return;
  housekeeping_at_ = now.monotonic + housekeeping_interval;
  const int64_t now_ms = log_time_.stamp_ms(now);
  // A transaction can have brought a later time from another group.
  const int64_t ahead_ms = std::max(now_ms, state_.now_ms()) - log_time_.estimate_ms(now);
  if (!state_.settings().time_resets.pending()) {
    for (std::string& line : time_warnings_.take(state_, ahead_ms, now.monotonic))
      callbacks_.note(world::LogLevel::warning, std::move(line));
  }
  // What a session has sent since then is in entries that wait, as for a majority that is busy.
  const Entry* waiting = raft_.entry_at(state_.applied().next());
  const int64_t known_ms = waiting == nullptr ? now_ms : std::min(now_ms, waiting->stamp_ms);
  if (known_ms - log_time_.even_since_ms() < state::Limits::session_silence_ms_max) return;
  for (SessionId silent : state_.silent_sessions(known_ms)) {
    if (silence_is_excused(silent, now.monotonic)) continue;
    COTERIE_COVERAGE_MARK("replica: a silent session closed");
    PayloadBuilder body;
    reserve_entry_header(body);
    state::encode_leader_block(body, state::number::close_session, silent.value);
    propose(EntryKind::commands, body);
  }
}

std::optional<int64_t> Replica::leader_time_ms(Now now) const {
  if (leads_) return log_time_.reading_ms(now);
  return leader_clock_.reading_ms(raft_.term(), now.monotonic);
}

// A leader that has not seen its cluster at work since its process started cannot know whether the
// log it found is the whole log: the directory may be a copy, or have lost what was not synced. So
// its first command moves the revision past all that a lost end can have used.
// REQUIRES: proposing()
void Replica::propose_revision_skip() {
  if (!cold_ || skipped_in_ == raft_.term() || levels_.of_proposals() < state::skip_revisions_level)
    return;
  skipped_in_ = raft_.term();
  const auto floor = state::revision_floor_at(state::add_ms(
      log_time_.stamp_ms(world_.now()), state_.settings().time_resets.revision_lead_ms));
  if (!floor) {
    return callbacks_.note(world::LogLevel::warning,
                           "the clocks are not within the years 2020 to 2088: if this node's data "
                           "are an old copy, fencing tokens may repeat");
  }
  PayloadBuilder body;
  reserve_entry_header(body);
  state::encode_revision_skip(*floor, body);
  propose(EntryKind::commands, body);
}

// The first entry brings the state up to the wrong time, and the second has the right one as its stamp,
// like all that follow. REQUIRES: proposing()
void Replica::propose_time_reset(Now now) {
  if (!state::is_time_reset_due(state_.data())) return;
  const state::TimeResets& resets = state_.settings().time_resets;
  if (reset_proposed_ > std::pair(raft_.term(), resets.done)) return;  // it is on its way
  reset_proposed_ = {raft_.term(), resets.asked};
  propose_revision_skip();  // by the time that the lost entries may have had
  PayloadBuilder stamp;
  reserve_entry_header(stamp);
  propose(EntryKind::stamp, stamp);
  log_time_.drop_outdated_readings();
  const int64_t present_ms = log_time_.estimate_ms(now);
  const int64_t ahead_ms = std::max(newest_stamp_ms_, state_.now_ms()) - present_ms;
  if (present_ms > 0 && ahead_ms > state::time_reset_ms_least) {
    callbacks_.note(world::LogLevel::info,
                    "log time is set back by " + std::to_string(ahead_ms / 1'000) + " s");
    newest_stamp_ms_ = present_ms;
    log_time_.lead(present_ms, raft_.membership().majority(), now);
  }
  PayloadBuilder body;
  reserve_entry_header(body);
  state::encode_leader_block(body, state::reset_time_number, resets.asked);
  propose(EntryKind::commands, body);
}

// After applying. A replica forgets what it has heard of the wrong time. If it began to lead before it
// had applied the reset, it has started from that time, but has not proposed anything yet.
void Replica::follow_time_reset(Now now) {
  const uint64_t done = state_.settings().time_resets.done;
  if (state::is_time_reset_due(state_.data()) && reset_proposed_ <= std::pair(raft_.term(), done) &&
      proposing() && !successor_needs_own_vote(raft_))
    world_.want_turn();
  if (std::exchange(resets_followed_, done) == done) return;
  log_time_.drop_outdated_readings();
  leader_clock_ = {};
  if (!leads_ || reset_proposed_.first == raft_.term()) return;
  const Entry* last = raft_.entry_at(raft_.last_index());
  newest_stamp_ms_ = std::max(state_.now_ms(), last == nullptr ? 0 : last->stamp_ms);
  log_time_.lead(newest_stamp_ms_, raft_.membership().majority(), now);
}

}  // namespace coterie::node
