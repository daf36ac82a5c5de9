// Under load a leader sends at once only what somebody waits for. A commit needs a majority, so the
// other followers get their entries in fewer, larger appends, each with one write and one
// acknowledgement; and news of a commit goes with the next entries. Sending to a majority first is
// the "thrifty" operation of Moraru et al., "There Is More Consensus in Egalitarian Parliaments",
// 2013.
//
// A message is only ever delayed, by pacing_interval at most, which a network may do too: safety
// does not depend on this file. When one of the majority is a quarter of that late, the others get the
// entries too, and whoever answers first takes its place.
#include <algorithm>
#include <tuple>

#include "coterie/server/raft/quorum.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

namespace {

bool takes_entries(const Progress& peer) {
  return peer.member.voter && peer.recently_active && !peer.probing && !peer.snapshotting;
}

// It has acknowledged more, or the same earlier.
bool is_ahead(const Progress& one, const Progress& other) {
  if (one.match != other.match) return one.match > other.match;
  return std::tie(one.matched_at, one.member.node) < std::tie(other.matched_at, other.member.node);
}

}  // namespace

bool Raft::in_fastest_majority(const Progress& peer) const {
  size_t ahead = durable_index_ >= commit_ ? 1 : 0;  // the leader, unless its disk was overtaken
  for (const auto& [node, other] : progress_) {
    if (takes_entries(other) && is_ahead(other, peer)) ++ahead;
  }
  return ahead < quorum_size(membership().voters());
}

// REQUIRES: the peer is neither probed nor sent a snapshot.
Instant Raft::paced_until(const Progress& peer, Instant now) const {
  if (options_.pacing_interval.ns <= 0 || transfer_) return now;
  const bool has_clients = now < peer.eager_at + options_.heartbeat_interval ||
                           peer.eager_up_to > std::min(peer.commit_told, peer.next.previous());
  if (has_clients) return now;
  const Duration patience = options_.pacing_interval / 4;
  if (peer.next > log_.last()) {
    if (peer.commit_told >= commit_) return now;
    return peer.commit_told_at + options_.pacing_interval;
  }
  if (in_fastest_majority(peer)) return now;
  Instant until = peer.entries_sent_at + options_.pacing_interval;
  if (commit_ == log_.last()) return until;
  // A commit is outstanding: it stands in for a disk or a follower that is late.
  if (!writes_.empty()) until = std::min(until, writes_.front().since + patience);
  for (const auto& [node, other] : progress_) {
    if (takes_entries(other) && is_ahead(other, peer) && !other.in_flight.empty())
      until = std::min(until, other.answered_at + patience);
  }
  return until;
}

bool Raft::limits_copying_to(const Progress& peer) const {
  return copy_pace_.rate() != 0 && !peer.member.voter && !peer.removed_at &&
         (peer.snapshotting || peer.next < membership_index());
}

// If so, it notes when the peer is due again.
bool Raft::waits_for_copy_rate(Progress& peer, Instant now) const {
  if (!limits_copying_to(peer) || copy_pace_.free_at() <= now) return false;
  peer.paced_until = copy_pace_.free_at();
  return true;
}

// A paced follower cannot win an election, for its log is short. When it is the first to miss the
// leader, one that can win does not wait for its own timeout.
void Raft::stand_for_shorter_log(const VoteRequest& request, Turn& turn) {
  if (options_.pacing_interval.ns <= 0 || role_ != Role::follower || !leader_.node) return;
  if (in_lease(turn.now.monotonic) || log_is_up_to_date(request)) return;
  election_deadline_ = std::min(election_deadline_, turn.now.monotonic);
  lets_others_stand_ = false;
}

}  // namespace coterie::raft
