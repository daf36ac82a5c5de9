// See group_quiescence.h.
#include "coterie/server/shard/groups/group_quiescence.h"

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

GroupQuiescence::GroupQuiescence(NodeHeartbeats& heartbeats, node::PeerTable& peers, GroupId group,
                                 Duration election_timeout, Owner owner)
    : heartbeats_(heartbeats),
      peers_(peers),
      group_(group),
      election_timeout_(election_timeout),
      owner_(std::move(owner)) {}

void GroupQuiescence::hear_peers(node::Replica& replica, ClusterId identity) {
  const raft::Raft& raft = replica.raft();
  for (const auto& [node, idle_report] : heartbeats_.idle_reports_of_peers(group_)) {
    const auto found = peers_.find(node);
    if (found == peers_.end() || idle_report.identity != identity) continue;
    node::Peer& peer = found->second;
    if (!peer.heard || peer.hello.replica != idle_report.replica) continue;
    const NodeHeartbeats::Contact& contact = heartbeats_.contact(node);
    if (peer.heard_at < contact.heard_at.monotonic) {
      peer.heard_at = contact.heard_at.monotonic;
      peer.hello.wall = contact.wall;
      replica.hear_clock(node, contact.wall, contact.heard_at);
    }
    // A leader counts only answers, as it does with heartbeats.
    const Instant at = node == raft.leader() ? contact.heard_at.monotonic : contact.answered_at;
    if (idle_report.term == raft.term()) replica.hear_of(node, idle_report.replica, at);
  }
  if (!idle_report_ || idle_report_->index != raft.last_index() ||
      idle_report_->term != raft.term())
    return;
  if (const std::optional<Now> at = complete_at(raft)) replica.confirm_complete(*at);
}

// Of a peer whose log ends where this replica has claimed that its own does.
const IdleReport* GroupQuiescence::same_idle_report_of(const raft::Member& member) const {
  const NodeHeartbeats::IdleReports& idle_reports = heartbeats_.idle_reports_of_peers(group_);
  const auto found = idle_reports.find(member.node);
  if (found == idle_reports.end()) return nullptr;
  const IdleReport& idle_report = found->second;
  const bool is_same =
      idle_report.identity == idle_report_->identity && idle_report.replica == member.replica &&
      idle_report.term == idle_report_->term && idle_report.index == idle_report_->index;
  return is_same ? &idle_report : nullptr;
}

// If the logs of a majority still ended here after some moment, nothing further was committed before it.
// The leader is asked as well, because a node that cannot reach it should not count as ready.
std::optional<Now> GroupQuiescence::complete_at(const raft::Raft& raft) const {
  std::vector<Now> times;
  times.reserve(raft.membership().members.size());
  Now of_leader{Instant::never(), {}};
  for (const raft::Member& member : raft.membership().members) {
    std::optional<Now> time;
    if (member.replica == raft.replica()) time = heartbeats_.last_heartbeat_at();
    if (same_idle_report_of(member) != nullptr) time = heartbeats_.contact(member.node).holds_after;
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
uint64_t GroupQuiescence::digest_of_hellos(Instant now) {
  if (!idle_report_ || now >= check_hello_at_) {
    check_hello_at_ = now + hello_check_interval;
    own_hello_ = owner_.refresh_hello(own_hello_);
  }
  uint64_t sum = own_hello_;
  for (const auto& [node, peer] : peers_) {
    if (!peer.is_silent(now, election_timeout_)) sum += hellos_[node];
  }
  return sum;
}

bool GroupQuiescence::all_agree(const raft::Raft& raft, Instant now) const {
  size_t votes = raft.may_vote() ? 1 : 0;
  for (const auto& [node, peer] : peers_) {
    if (raft.membership().find(node) == nullptr && !peer.is_silent(now, election_timeout_))
      return false;  // it is joining or leaving
  }
  for (const raft::Member& member : raft.membership().members) {
    if (member.replica == raft.replica()) continue;
    const NodeHeartbeats::Contact& contact = heartbeats_.contact(member.node);
    const auto peer = peers_.find(member.node);
    const auto follower = raft.progress().find(member.node);
    if (peer == peers_.end() || !contact.is_partner ||
        (follower != raft.progress().end() && follower->second.recently_active != contact.in_touch))
      return false;
    if (contact.in_touch) {
      const IdleReport* idle_report = same_idle_report_of(member);
      if (idle_report == nullptr || idle_report->hellos != idle_report_->hellos) return false;
      if (member.voter) ++votes;
    } else if (member.node == raft.leader() || !peer->second.is_silent(now, election_timeout_)) {
      return false;
    }
  }
  return votes >= raft.membership().majority();
}

bool GroupQuiescence::end_turn(node::Replica& replica, ClusterId identity, bool settled,
                               Instant now) {
  const raft::Raft& raft = replica.raft();
  if (std::exchange(last_index_, raft.last_index()) != raft.last_index()) last_entry_at_ = now;
  if (now < last_entry_at_ + election_timeout_ || !settled || !heartbeats_.has_started() ||
      !replica.is_settled()) {
    if (idle_report_) heartbeats_.withdraw(group_);
    idle_report_.reset();
    return false;
  }
  const uint64_t hellos = digest_of_hellos(now);
  if (!idle_report_ || idle_report_->hellos != hellos)
    idle_report_ = IdleReport{group_, raft.term(), last_index_, identity, raft.replica(), hellos};
  const bool is_quiescent = all_agree(raft, now);
  COTERIE_ASSERT(idle_report_->index == raft.last_index() && (!is_quiescent || raft.leader()));
  if (!is_quiescent) {
    if (!idle_report_->status.empty())
      COTERIE_COVERAGE_MARK("rest: a resting leader wakes without a new entry");
    idle_report_->status = {};
  } else if (idle_report_->status.empty() && raft.role() == raft::Role::leader) {
    idle_report_->status = owner_.status();
  }
  heartbeats_.idle_report(*idle_report_);
  return is_quiescent;
}

}  // namespace coterie::shard
