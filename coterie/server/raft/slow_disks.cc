// A group that can commit can also elect, however slow its disks are. An election takes two writes of
// term and vote, the candidate's and then the voter's, which together may last far longer than an
// election timeout. So:
//
//   1. A replica's election timer starts when its vote is durable, and is longer by twice the time
//      that this write took. That needs no history, so it also holds just after a start.
//   2. The disks of the voters may be slower than the candidate's. Their votes count for as long as
//      the candidate is in that term, and the timer backs off while elections lead to no commit.
//   3. A leader whose write is late gives way only if a majority of the others is much faster.
//
// While writes are fast and the first elections succeed, no timer changes. Safety depends on none.
#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/mutant.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

namespace {
constexpr unsigned votes_without_backoff = 2;  // a split vote says nothing about the disks
constexpr unsigned backoff_doublings_max = 8;
// Term and vote take two syncs, and may wait for two of the write before.
constexpr int64_t syncs_a_write_max = 4;
// Disks that are equally slow still differ: a write may wait for the one before it, for a new segment,
// or for a snapshot.
constexpr int64_t slower_than_others_max = 8;
}  // namespace

void Raft::adapt_to_write(Duration took, bool holds_vote, Instant now) {
  if (!adapts_to_disks()) return;
  const bool matters = took > options_.election_timeout_min / 4;
  slow_write_ = matters ? std::min(took, options_.sync_time_max * syncs_a_write_max) : Duration();
  if (!matters || leads()) return;
  if (holds_vote && !leader_.node) return await_election(now);
  // The first slow sync blocks a node's loop, and probably its leader's at the same time.
  if (leader_.node && !leader_down_)
    election_deadline_ = std::max(election_deadline_, now + options_.election_timeout_min);
}

void Raft::cast_vote(ReplicaId candidate, Term in_term, Instant now) {
  change_hard_state({in_term, candidate, hard_state_.damaged});
  if (adapts_to_disks()) ++votes_cast_;
  leaders_extension_ = {};
  slow_write_ = {};  // this write is about to be measured
  await_election(now);
}

void Raft::await_election(Instant now) {
  Duration backoff;
  if (votes_cast_ > votes_without_backoff) {
    const unsigned doublings =
        std::min(votes_cast_ - votes_without_backoff - 1, backoff_doublings_max);
    backoff = std::min(options_.election_timeout_max * (int64_t{1} << doublings),
                       options_.sync_time_max * 2);
  }
  expect_leader_until(now + std::max(backoff, slow_write_ * 2), options_.election_timeout_min,
                      options_.election_timeout_max);
}

// Asking for pre-votes has changed neither its term, nor its vote, nor its log.
void Raft::resume_election(Turn& turn) {
  COTERIE_ASSERT(role_ == Role::pre_candidate && hard_state_.vote == options_.replica);
  if (COTERIE_MUTANT("disk-late-vote-ignored")) return;
  role_ = Role::candidate;
  votes_ = std::exchange(votes_before_timeout_, {});
  await_election(turn.now.monotonic);
}

// Asked with each heartbeat, which is also when it notes how long the others have taken.
bool Raft::disk_falls_behind(Instant now) {
  if (!adapts_to_disks() || COTERIE_MUTANT("disk-slow-leader-always-leaves"))
    return disk_hangs(now);
  if (writes_.empty()) return false;
  const Index held = held_without_leader();
  for (WriteInFlight& write : writes_) {
    if (!write.last || write.last > held) break;
    if (write.others_took.ns == 0)
      write.others_took = std::clamp(now - write.since, nanoseconds(1), options_.sync_time_max);
  }
  const WriteInFlight& oldest = writes_.front();
  return disk_hangs(now) && oldest.others_took.ns > 0 &&
         now - oldest.since > oldest.others_took * slower_than_others_max;
}

}  // namespace coterie::raft
