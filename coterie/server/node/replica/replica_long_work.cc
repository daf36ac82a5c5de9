// See replica.h. What a replica does about long work (long_work.h), and about followers that catch
// up (catch_up.h).
#include <algorithm>
#include <string>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/node/replica/replica.h"

namespace coterie::node {

namespace {
constexpr Duration slowed_note_interval = seconds(60);
}  // namespace

void Replica::excuse_requests(Duration time, Now now) {
  if (time.ns <= 0 || COTERIE_MUTANT("requests-time-out-while-busy")) return;
  session_.excuse(time, now);
  reads_.excuse(time, now);
}

void Replica::on_busy(const Hello& from, const Busy& busy) {
  COTERIE_COVERAGE_MARK("replica: a peer is busy");
  step(raft::PeerBusy{from.node, from.replica, busy.term, busy.leads, busy.commit});
  const Now now = world_.now();
  excuse_requests(long_work_.on_busy(from.node, now.monotonic), now);
}

Duration Replica::excuse_own_work() {
  const Duration time = long_work_.take_own_work();
  if (time.ns == 0) return time;
  COTERIE_COVERAGE_MARK("replica: it has been busy");
  step(raft::WasBusy{time});
  catch_up_.excuse(time);
  excuse_requests(time, world_.now());
  return time;
}

// Writes that are held back wait as they would for a busy leader: no time limit runs.
void Replica::watch_followers(Now now) {
  catch_up_.observe({state_.memory_bytes(), snapshots_.making_at(), snapshots_.made_bytes()},
                    now.monotonic);
  const bool hurries = catch_up_.slows_writers() && !COTERIE_MUTANT("shard-rate-holds-writers");
  raft_.set_copy_rate(hurries ? 0 : copy_rate_);
  if (!catch_up_.slows_writers() || proposals_.empty() || !long_work_.tell_peers(now.monotonic))
    return;
  excuse_requests(long_work_.on_busy(options_.raft.node, now.monotonic), now);
  if (options_.remote_sessions != nullptr) options_.remote_sessions->holds_writes();
  if (now.monotonic < slowed_note_at_) return;
  slowed_note_at_ = now.monotonic + slowed_note_interval;
  callbacks_.note(world::LogLevel::warning,
                  "writes are slowed so that a follower can catch up: its log ends before " +
                      std::to_string(catch_up_.first_needed().value) + ", this one at " +
                      std::to_string(raft_.last_index().value) +
                      ". If that lasts, check the follower's disk and network");
}

// A node sends nothing while it is busy, and what it sends waits while writes are held back.
bool Replica::silence_is_excused(SessionId session, Instant now) const {
  const auto view = state_.session(session);
  return view && !COTERIE_MUTANT("busy-node-loses-session") &&
         (long_work_.was_busy_lately(view->node, now) ||
          long_work_.was_busy_lately(options_.raft.node, now));
}

}  // namespace coterie::node
