// See group_rest.h.
#include "coterie/server/shard/groups/group_rest.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"

namespace coterie::shard {

namespace {
constexpr Duration hello_check_interval = seconds(1);
}  // namespace

GroupRest::GroupRest(NodeBeats& beats, node::PeerTable& peers, GroupId group,
                     Duration election_timeout, Owner owner)
    : beats_(beats),
      peers_(peers),
      group_(group),
      election_timeout_(election_timeout),
      owner_(std::move(owner)) {}

void GroupRest::hear_peers(node::Replica& replica, ClusterId identity) {
  const raft::Raft& raft = replica.raft();
  for (const auto& [node, claim] : beats_.claims_of_peers(group_)) {
    const auto found = peers_.find(node);
    if (found == peers_.end() || claim.identity != identity) continue;
    node::Peer& peer = found->second;
    if (!peer.heard || peer.hello.replica != claim.replica) continue;
    const NodeBeats::Contact& contact = beats_.contact(node);
    if (peer.heard_at < contact.heard_at.monotonic) {
      peer.heard_at = contact.heard_at.monotonic;
      peer.hello.wall = contact.wall;
      replica.hear_clock(node, contact.wall, contact.heard_at);
    }
    // A leader counts only answers, as it does with heartbeats.
    const Instant at = node == raft.leader() ? contact.heard_at.monotonic : contact.answered_at;
    if (claim.term == raft.term()) replica.hear_of(node, claim.replica, at);
  }
  if (!claim_ || claim_->index != raft.last_index() || claim_->term != raft.term()) return;
  if (const std::optional<Now> at = complete_at(raft)) replica.confirm_complete(*at);
}

// Of a peer whose log ends where this replica has claimed that its own does.
const IdleClaim* GroupRest::same_claim_of(const raft::Member& member) const {
  const NodeBeats::Claims& claims = beats_.claims_of_peers(group_);
  const auto found = claims.find(member.node);
  if (found == claims.end()) return nullptr;
  const IdleClaim& claim = found->second;
  const bool is_same = claim.identity == claim_->identity && claim.replica == member.replica &&
                       claim.term == claim_->term && claim.index == claim_->index;
  return is_same ? &claim : nullptr;
}

// If the logs of a majority still ended here after some moment, nothing further was committed before it.
// The leader is asked as well, because a node that cannot reach it should not count as ready.
std::optional<Now> GroupRest::complete_at(const raft::Raft& raft) const {
  std::vector<Now> times;
  times.reserve(raft.membership().members.size());
  Now of_leader{Instant::never(), {}};
  for (const raft::Member& member : raft.membership().members) {
    std::optional<Now> time;
    if (member.replica == raft.replica()) time = beats_.last_beat_at();
    if (same_claim_of(member) != nullptr) time = beats_.contact(member.node).holds_after;
    if (member.node == raft.leader()) {
      if (!time || COTERIE_MUTANT("rest-fresh-without-majority")) return time;
      of_leader = *time;
    }
    if (time && member.voter) times.push_back(*time);
  }
  const size_t majority = raft.membership().majority();
  if (times.size() < majority) return std::nullopt;
  std::ranges::sort(times, std::greater<>(), &Now::monotonic);
  return std::ranges::min(times[majority - 1], of_leader, {}, &Now::monotonic);
}

// Replicas have the same digest only if each has the newest Hello of all others that are there.
uint64_t GroupRest::digest_of_hellos(Instant now) {
  if (!claim_ || now >= check_hello_at_) {
    check_hello_at_ = now + hello_check_interval;
    own_hello_ = owner_.refresh_hello(own_hello_);
  }
  uint64_t sum = own_hello_;
  for (const auto& [node, peer] : peers_) {
    if (!peer.is_silent(now, election_timeout_)) sum += hellos_[node];
  }
  return sum;
}

bool GroupRest::all_agree(const raft::Raft& raft, Instant now) const {
  size_t votes = raft.may_vote() ? 1 : 0;
  for (const auto& [node, peer] : peers_) {
    if (raft.membership().find(node) == nullptr && !peer.is_silent(now, election_timeout_))
      return false;  // it is joining or leaving
  }
  for (const raft::Member& member : raft.membership().members) {
    if (member.replica == raft.replica()) continue;
    const NodeBeats::Contact& contact = beats_.contact(member.node);
    const auto peer = peers_.find(member.node);
    const auto follower = raft.progress().find(member.node);
    if (peer == peers_.end() || !contact.is_partner ||
        (follower != raft.progress().end() && follower->second.recently_active != contact.in_touch))
      return false;
    if (contact.in_touch) {
      const IdleClaim* claim = same_claim_of(member);
      if (claim == nullptr || claim->hellos != claim_->hellos) return false;
      if (member.voter) ++votes;
    } else if (member.node == raft.leader() || !peer->second.is_silent(now, election_timeout_)) {
      return false;
    }
  }
  return votes >= raft.membership().majority();
}

bool GroupRest::end_turn(node::Replica& replica, ClusterId identity, bool settled, Instant now) {
  const raft::Raft& raft = replica.raft();
  if (std::exchange(last_index_, raft.last_index()) != raft.last_index()) last_entry_at_ = now;
  if (now < last_entry_at_ + election_timeout_ || !settled || !beats_.has_started() ||
      !replica.is_settled()) {
    if (claim_) beats_.withdraw(group_);
    claim_.reset();
    return false;
  }
  const uint64_t hellos = digest_of_hellos(now);
  if (!claim_ || claim_->hellos != hellos)
    claim_ = IdleClaim{group_, raft.term(), last_index_, identity, raft.replica(), hellos};
  const bool rests = all_agree(raft, now);
  COTERIE_ASSERT(claim_->index == raft.last_index() && (!rests || raft.leader()));
  if (!rests) {
    if (!claim_->status.empty())
      COTERIE_COVERAGE_MARK("rest: a resting leader wakes without a new entry");
    claim_->status = {};
  } else if (claim_->status.empty() && raft.role() == raft::Role::leader) {
    claim_->status = owner_.status();
  }
  beats_.claim(*claim_);
  return rests;
}

}  // namespace coterie::shard
