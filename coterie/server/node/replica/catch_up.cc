// See catch_up.h. Of the upper half of the bound, writers get an eighth of the bound while the
// snapshot is made and a quarter while it is sent. After that they get half of what the follower
// takes of the log, so the backlog shrinks.
#include "coterie/server/node/replica/catch_up.h"

#include <algorithm>

#include "coterie/base/coverage_mark.h"

namespace coterie::node {

namespace {
constexpr uint64_t parts_for_making = 8;
constexpr uint64_t parts_for_sending = 4;
constexpr uint64_t loaded_bytes_a_ms_min = 20'000;
}  // namespace

void CatchUp::observe(const Own& own, Instant now) {
  bound_bytes_ =
      std::min(std::max(log_bytes_, own.data_bytes / data_per_log_byte), own.bound_bytes_max);
  const uint64_t kept_bytes_max = std::min(bound_bytes_ * kept_bounds, own.bound_bytes_max);
  first_kept_ = first_needed_ = Index(UINT64_MAX);
  snapshot_is_needed_ = false;
  if (std::exchange(term_, raft_.term()) != raft_.term()) followers_.clear();
  NodeId slowest;
  for (const auto& [node, peer] : raft_.progress()) {
    Follower& follower = followers_[node];
    if (follower.replica != peer.member.replica) {
      follower = {};
      follower.replica = peer.member.replica;
    }
    follow(follower, peer, own, now);
    if (!follower.waited_for) continue;
    const Index needs = std::max(follower.has.next(), raft_.first_stored());
    const bool is_spare = can_spare(peer.member, own);
    if (is_spare && needs < places_.first_within(kept_bytes_max)) continue;
    snapshot_is_needed_ |= peer.snapshotting && peer.snapshot.point.index;
    first_kept_ = std::min(first_kept_, needs);
    if (is_spare || needs > first_needed_) continue;
    if (needs == first_needed_ && follower.received >= followers_[slowest].received) continue;
    first_needed_ = needs;
    slowest = node;
  }
  made_bytes_ = own.made_bytes;
  pace_writers(slowest);
}

// A learner is needed if it may be replacing a voter, as it always does in a data group.
bool CatchUp::can_spare(const raft::Member& member, const Own& own) const {
  if (member.voter) return false;
  if (member.read_replica || member.standby) return true;
  const size_t voters = raft_.membership().voters();
  return !own.is_data_group && voters >= 3 && voters % 2 == 1 &&
         std::ranges::all_of(raft_.progress(), [](const auto& one) {
           return !one.second.member.voter || one.second.recently_active;
         });
}

// What `bytes` of a snapshot earn, if all of it earns one of so many parts of the bound.
uint64_t CatchUp::share_of(uint64_t bytes, uint64_t total_bytes, uint64_t parts) const {
  const double ratio = static_cast<double>(bound_bytes_) / static_cast<double>(parts) /
                       static_cast<double>(std::max(total_bytes, bytes));
  return static_cast<uint64_t>(static_cast<double>(bytes) * ratio);
}

void CatchUp::follow(Follower& follower, const raft::Progress& peer, const Own& own,
                     Instant now) const {
  follower.earned_bytes = 0;
  bool progress = peer.match > follower.has;
  follower.has = std::max(follower.has, peer.match);
  const raft::Progress::Snapshot& sent = peer.snapshot;
  // The leader's own steps count for a follower, unless it is known that they lead nowhere.
  const bool trusted = peer.recently_active && !follower.stalled;
  bool starts_over = false;
  if (!peer.snapshotting) {
    progress |= peer.match == raft_.last_index();
    if (peer.match >= raft_.commit()) follower.patience_factor = 1;
  } else if (sent.point.index) {
    progress |= trusted && sent.point.index > follower.has;
    if (peer.recently_active || sent.acked_bytes > 0)
      follower.has = std::max(follower.has, sent.point.index);
    starts_over = sent.total_bytes == 0 && sent.point.index == follower.received.first;
    const std::pair received{sent.point.index, sent.acked_bytes};
    if (sent.acked_bytes > 0 && received > follower.received) {
      const uint64_t before =
          follower.received.first == sent.point.index ? follower.received.second : 0;
      follower.earned_bytes =
          share_of(sent.acked_bytes - before, sent.total_bytes, parts_for_sending);
      follower.received = received;
      follower.loaded_by =
          now + milliseconds(static_cast<int64_t>(own.data_bytes / loaded_bytes_a_ms_min)) *
                    follower.patience_factor;
      progress = true;
    }
  } else if (trusted && own.making_at && own.made_bytes > made_bytes_) {
    follower.has = std::max(follower.has, own.making_at);
    follower.earned_bytes =
        share_of(own.made_bytes - made_bytes_, own.data_bytes, parts_for_making);
    progress = true;
  }
  follower.loads = peer.snapshotting && peer.recently_active && sent.total_bytes > 0 &&
                   sent.acked_bytes == sent.total_bytes && now < follower.loaded_by;
  if (progress || follower.loads) follower.progress_at = now;
  if (progress || !peer.recently_active) follower.stalled = false;
  // A snapshot that has partly arrived outlasts a broken connection. But nothing is kept for a
  // read replica that is away: no majority will ever need it.
  const bool there = peer.recently_active ||
                     (peer.snapshotting && sent.acked_bytes > 0 && !peer.member.read_replica);
  const bool in_time =
      !starts_over && now - follower.progress_at < patience_ * follower.patience_factor;
  if (follower.waited_for && !in_time) {
    COTERIE_COVERAGE_MARK("catch-up: a follower without progress is not waited for");
    follower.patience_factor = std::min(follower.patience_factor * 2, patience_factor_max);
    follower.progress_at = Follower().progress_at;
    follower.stalled = true;
  }
  follower.waited_for = there && in_time;
}

// Returns the bytes that have left the backlog.
uint64_t CatchUp::measure_backlog(bool loads) {
  const Index unwritten = std::max(raft_.durable_index().next(), raft_.first_index());
  uint64_t bytes = places_.bytes_between(first_needed_, unwritten);
  for (Index at = std::max(first_needed_, unwritten); at <= raft_.last_index(); at = at.next())
    bytes += raft_.entry_at(at)->bytes.size();
  const uint64_t left_bytes = places_.bytes_between(backlog_first_, first_needed_);
  missed_bytes_ += places_.bytes_between(first_needed_, backlog_first_);
  // So a follower gains on writers that stay just short of being slowed.
  missed_bytes_ -= std::min(missed_bytes_, left_bytes / 4);
  missed_bytes_ = loads ? bytes : std::min(missed_bytes_, bytes);
  backlog_bytes_ = bytes - missed_bytes_;
  return left_bytes;
}

void CatchUp::pace_writers(NodeId slowest) {
  uint64_t left_bytes = 0;
  if (!slowest || (first_needed_ >= raft_.first_index() && raft_.log_bytes() < bound_bytes_ / 4)) {
    backlog_bytes_ = missed_bytes_ = 0;
  } else {
    left_bytes = measure_backlog(followers_[slowest].loads);
  }
  backlog_first_ = first_needed_;
  slows_writers_ = backlog_bytes_ > bound_bytes_ / 2;
  if (!slows_writers_) {
    credit_bytes_ = 0;
    return;
  }
  COTERIE_COVERAGE_MARK("catch-up: writers are slowed");
  const uint64_t earned_bytes = followers_[slowest].earned_bytes + left_bytes / 2;
  credit_bytes_ = std::min(credit_bytes_ + static_cast<int64_t>(earned_bytes),
                           static_cast<int64_t>(bound_bytes_ / parts_for_making));
}

uint64_t CatchUp::room_bytes() const {
  if (!slows_writers_) return UINT64_MAX;
  if (credit_bytes_ <= 0 || backlog_bytes_ >= bound_bytes_) return 0;
  return std::min(static_cast<uint64_t>(credit_bytes_), bound_bytes_ - backlog_bytes_);
}

void CatchUp::proposed(uint64_t bytes) {
  if (slows_writers_) credit_bytes_ -= static_cast<int64_t>(bytes);
}

void CatchUp::extend_deadlines(Duration time) {
  for (auto& [node, follower] : followers_) follower.progress_at = follower.progress_at + time;
}

}  // namespace coterie::node
