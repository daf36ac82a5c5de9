// See replica.h. What a replica does about time that its requests cannot help: long work
// (long_work.h), followers that catch up (catch_up.h), slow links and slow disks.
#include <algorithm>
#include <string>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/replica/replica.h"

namespace coterie::node {

namespace {
constexpr Duration slowed_note_interval = seconds(60);
}  // namespace

void Replica::extend_requests(Duration time, Now now) {
  if (time.ns <= 0) return;
  session_.extend_deadlines(time, now);
  reads_.extend_deadlines(time, now);
}

void Replica::extend_limits(Duration time, Now now) {
  session_.extend_limits(time, now);
  reads_.extend_limits(time, now);
}

void Replica::on_busy(const Hello& from, const Busy& busy) {
  COTERIE_COVERAGE_MARK("replica: a peer is busy");
  core_.step(raft::PeerBusy{from.node, from.replica, busy.term, busy.leads, busy.commit});
  const Now now = core_.io.now();
  extend_requests(long_work_.on_busy(from.node, now.monotonic), now);
}

// Nothing is sent a second time, but the time limits of requests keep running.
void Replica::on_slow_link(const raft::SlowLink& link) {
  core_.step(raft::SlowLink(link));
  const raft::Member* member = core_.raft.membership().find(link.node);
  if (proposer_.leads() ? member == nullptr || !member->voter : link.node != core_.raft.leader())
    return;
  const Now now = core_.io.now();
  session_.link_is_slow(now);
  reads_.link_is_slow(now);
}

Duration Replica::extend_for_own_work() {
  const Duration time = long_work_.take_own_work();
  if (time.ns == 0) return time;
  COTERIE_COVERAGE_MARK("replica: it has been busy");
  core_.step(raft::WasBusy{time});
  catch_up_.extend_deadlines(time);
  extend_requests(time, core_.io.now());
  return time;
}

// Writes that are held back wait as they would for a busy leader: no time limit runs.
// False: it is too early to say so again.
bool Replica::extend_for_held_writes(Now now) {
  if (!long_work_.tell_peers(now.monotonic)) return false;
  extend_requests(long_work_.on_busy(core_.options.raft.node, now.monotonic), now);
  if (core_.options.remote_sessions != nullptr && proposer_.leads())
    core_.options.remote_sessions->holds_writes();
  return true;
}

void Replica::watch_followers(Now now) {
  catch_up_.observe(
      {core_.state.nominal_bytes(), snapshotter_.files().making_at(),
       snapshotter_.files().made_bytes(),
       snapshotter_.disk_budget().is_tight() ? core_.log.space().segment_bytes : UINT64_MAX,
       core_.options.remote_sessions != nullptr},
      now.monotonic);
  const bool hurries = catch_up_.slows_writers();
  core_.raft.set_copy_rate(hurries ? 0 : copy_rate_);
  if (!catch_up_.slows_writers() || proposer_.queue().empty() || !extend_for_held_writes(now))
    return;
  if (now.monotonic < slowed_note_at_) return;
  slowed_note_at_ = now.monotonic + slowed_note_interval;
  core_.io.log(world::LogLevel::warning,
               "writes are slowed so that a follower can catch up: its log ends before " +
                   std::to_string(catch_up_.first_awaited().value) + ", this one at " +
                   std::to_string(core_.raft.last_index().value) +
                   ". If that lasts, check the follower's disk and network");
}

void Replica::await_recovery(std::string_view refusal) {
  if (!refusal.empty()) {
    session_.answer_unsent(refusal);
    reads_.refuse_waiting(refusal);
  }
  const Now now = core_.io.now();
  session_.tick(now);
  reads_.tick(now);
}

// An election takes this node's write of the term and another node's. On slow disks these two would
// use up most of a request's time, although there is a majority.
void Replica::extend_for_slow_election(uint64_t durable_number) {
  const auto [number, began] = *term_write_;
  if (durable_number < number) return;
  term_write_.reset();
  const Now now = core_.io.now();
  const Duration took = now.monotonic - began;
  if (took > core_.options.raft.election_timeout_min)
    extend_requests(std::min(took, core_.options.raft.sync_time_max * 2) * 2, now);
}

}  // namespace coterie::node
