// See node_heartbeats.h.
#include "coterie/server/shard/groups/node_heartbeats.h"

#include <algorithm>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"

namespace coterie::shard {

namespace {
constexpr size_t heartbeats_remembered = 256;
// A node that shares no group with this one only needs to know who leads.
constexpr int64_t heartbeat_intervals_for_others = 12;
}  // namespace

void NodeHeartbeats::set_peers(const std::vector<NodeId>& peers, const std::set<NodeId>& partners) {
  for (auto& [node, peer] : peers_) peer.is_listed = false;
  for (const NodeId node : peers) peers_[node].is_listed = true;
  for (auto& [node, peer] : peers_) {
    const bool is_partner = partners.contains(node);
    partners_changed_ |= std::exchange(peer.contact.is_partner, is_partner) != is_partner;
  }
}

void NodeHeartbeats::idle_report(const IdleReport& idle_report) {
  OwnReport& own = own_[idle_report.group];
  if (own.idle_report == idle_report) return;
  changed_in_ = number_ + 1;
  own = {idle_report, changed_in_};
}

void NodeHeartbeats::withdraw(GroupId group) {
  if (own_idle_report(group) != nullptr && !COTERIE_MUTANT("rest-claim-never-withdrawn"))
    idle_report({group});
}

const IdleReport* NodeHeartbeats::own_idle_report(GroupId group) const {
  const auto found = own_.find(group);
  return found != own_.end() && found->second.idle_report.term ? &found->second.idle_report
                                                               : nullptr;
}

const NodeHeartbeats::IdleReports& NodeHeartbeats::idle_reports_of_peers(GroupId group) const {
  static const IdleReports none;
  const auto found = heard_.find(group);
  return found == heard_.end() ? none : found->second;
}

const NodeHeartbeats::Contact& NodeHeartbeats::contact(NodeId peer) const {
  static const Contact none;
  const auto found = peers_.find(peer);
  return found == peers_.end() ? none : found->second.contact;
}

void NodeHeartbeats::meet_new_run(NodeId node, uint64_t run,
                                  const std::function<void(GroupId)>& before_change) {
  for (auto& [group, idle_reports] : heard_) {
    if (!idle_reports.contains(node) || COTERIE_MUTANT("rest-claim-outlives-process")) continue;
    COTERIE_COVERAGE_MARK("rest: a restarted peer's claim is dropped");
    before_change(group);
    idle_reports.erase(node);
  }
  Peer& peer = peers_.at(node);
  peer.run = run;
  peer.newest = peer.complete = peer.answered = 0;
  peer.contact.holds_after.reset();
}

void NodeHeartbeats::on_heartbeat(NodeId from, NodeHeartbeat&& heartbeat, Now now,
                                  const std::function<void(GroupId)>& before_change) {
  if (!has_started()) return;
  Peer& peer = peers_[from];
  if (heartbeat.run != peer.run) meet_new_run(from, heartbeat.run, before_change);
  if (heartbeat.number <= peer.newest) return;
  peer.newest = heartbeat.number;
  const bool answers = heartbeat.heard_run == run_ && heartbeat.heard <= number_;
  // Once in a round trip, or the repetitions would fill a slow link.
  if (answers && heartbeat.wanted_from != 0 && heartbeat.heard >= peer.repeated_in) {
    COTERIE_COVERAGE_MARK("rest: claims are repeated for a peer that has missed them");
    peer.told = std::min(peer.told, heartbeat.wanted_from - 1);
    peer.repeated_in = number_ + 1;
  }
  if (heartbeat.since > peer.complete && !COTERIE_MUTANT("rest-beat-skips-gap")) {
    COTERIE_COVERAGE_MARK("rest: a beat follows a gap");
    return;
  }
  for (IdleReport& change : heartbeat.changes) {
    before_change(change.group);
    IdleReports& idle_reports = heard_[change.group];
    idle_reports.erase(from);
    if (change.term) idle_reports.emplace(from, std::move(change));
  }
  peer.complete = heartbeat.number;
  peer.contact.heard_at = now;
  peer.contact.wall = heartbeat.wall;
  peer.contact.link_broke = false;
  if (!answers || heartbeat.heard <= peer.answered) return;
  peer.answered = heartbeat.heard;
  peer.contact.answered_at = now.monotonic;
  if (const uint64_t age = number_ - heartbeat.heard; age < sent_at_.size())
    peer.contact.holds_after = sent_at_[static_cast<size_t>(age)];
  if (COTERIE_MUTANT("rest-fresh-from-arrival")) peer.contact.holds_after = now;
}

void NodeHeartbeats::on_link_broken(NodeId peer) {
  if (const auto found = peers_.find(peer); found != peers_.end())
    found->second.contact.link_broke = true;
}

bool NodeHeartbeats::check_contacts(Instant now) {
  bool changed = std::exchange(partners_changed_, false);
  for (auto& [node, peer] : peers_) {
    Contact& known = peer.contact;
    const bool in_touch =
        known.is_partner && !known.link_broke && now < known.answered_at + options_.silence_max;
    changed |= std::exchange(known.in_touch, in_touch) != in_touch;
  }
  return changed;
}

NodeHeartbeat NodeHeartbeats::heartbeat_for(Peer& peer, Now now) {
  NodeHeartbeat heartbeat{run_, number_, now.wall, peer.run, peer.newest, peer.told};
  if (peer.complete < peer.newest) heartbeat.wanted_from = peer.complete + 1;
  peer.sent_at = now.monotonic;
  if (peer.told >= changed_in_) return heartbeat;
  for (const auto& [group, own] : own_) {
    if (own.heartbeat > peer.told) heartbeat.changes.push_back(own.idle_report);
  }
  peer.told = changed_in_;
  return heartbeat;
}

std::vector<std::pair<NodeId, NodeHeartbeat>> NodeHeartbeats::take_due(Now now) {
  std::vector<std::pair<NodeId, NodeHeartbeat>> heartbeats;
  if (!has_started() ||
      (!sent_at_.empty() && now.monotonic < sent_at_.front().monotonic + options_.interval * 3 / 4))
    return heartbeats;
  ++number_;
  sent_at_.push_front(now);
  if (sent_at_.size() > heartbeats_remembered) sent_at_.pop_back();
  for (auto& [node, peer] : peers_) {
    const bool is_due =
        peer.contact.is_partner ||
        now.monotonic >= peer.sent_at + options_.interval * heartbeat_intervals_for_others;
    if (peer.is_listed && is_due) heartbeats.emplace_back(node, heartbeat_for(peer, now));
  }
  return heartbeats;
}

Instant NodeHeartbeats::next_deadline() const {
  if (sent_at_.empty() || peers_.empty()) return Instant::never();
  Instant next = sent_at_.front().monotonic + options_.interval * 5 / 4;
  for (const auto& [node, peer] : peers_) {
    if (peer.contact.in_touch)
      next = std::min(next, peer.contact.answered_at + options_.silence_max);
  }
  return next;
}

}  // namespace coterie::shard
