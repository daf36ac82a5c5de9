// See node_beats.h.
#include "coterie/server/shard/groups/node_beats.h"

#include <algorithm>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"

namespace coterie::shard {

namespace {
constexpr size_t beats_remembered = 256;
// A node that shares no group with this one only needs to know who leads.
constexpr int64_t beat_intervals_for_others = 12;
}  // namespace

void NodeBeats::set_peers(const std::vector<NodeId>& peers, const std::set<NodeId>& partners) {
  for (auto& [node, peer] : peers_) peer.is_listed = false;
  for (const NodeId node : peers) peers_[node].is_listed = true;
  for (auto& [node, peer] : peers_) {
    const bool is_partner = partners.contains(node);
    partners_changed_ |= std::exchange(peer.contact.is_partner, is_partner) != is_partner;
  }
}

void NodeBeats::claim(const IdleClaim& claim) {
  OwnClaim& own = own_[claim.group];
  if (own.claim == claim) return;
  changed_in_ = number_ + 1;
  own = {claim, changed_in_};
}

void NodeBeats::withdraw(GroupId group) {
  if (own_claim(group) != nullptr && !COTERIE_MUTANT("rest-claim-never-withdrawn")) claim({group});
}

const IdleClaim* NodeBeats::own_claim(GroupId group) const {
  const auto found = own_.find(group);
  return found != own_.end() && found->second.claim.term ? &found->second.claim : nullptr;
}

const NodeBeats::Claims& NodeBeats::claims_of_peers(GroupId group) const {
  static const Claims none;
  const auto found = heard_.find(group);
  return found == heard_.end() ? none : found->second;
}

const NodeBeats::Contact& NodeBeats::contact(NodeId peer) const {
  static const Contact none;
  const auto found = peers_.find(peer);
  return found == peers_.end() ? none : found->second.contact;
}

void NodeBeats::meet_new_run(NodeId node, uint64_t run,
                             const std::function<void(GroupId)>& before_change) {
  for (auto& [group, claims] : heard_) {
    if (!claims.contains(node) || COTERIE_MUTANT("rest-claim-outlives-process")) continue;
    COTERIE_COVERAGE_MARK("rest: a restarted peer's claim is dropped");
    before_change(group);
    claims.erase(node);
  }
  Peer& peer = peers_.at(node);
  peer.run = run;
  peer.newest = peer.complete = peer.answered = 0;
  peer.contact.holds_after.reset();
}

void NodeBeats::on_beat(NodeId from, Beat&& beat, Now now,
                        const std::function<void(GroupId)>& before_change) {
  if (!has_started()) return;
  Peer& peer = peers_[from];
  if (beat.run != peer.run) meet_new_run(from, beat.run, before_change);
  if (beat.number <= peer.newest) return;
  peer.newest = beat.number;
  const bool answers = beat.heard_run == run_ && beat.heard <= number_;
  // Once in a round trip, or the repetitions would fill a slow link.
  if (answers && beat.wanted_from != 0 && beat.heard >= peer.repeated_in) {
    COTERIE_COVERAGE_MARK("rest: claims are repeated for a peer that has missed them");
    peer.told = std::min(peer.told, beat.wanted_from - 1);
    peer.repeated_in = number_ + 1;
  }
  if (beat.since > peer.complete && !COTERIE_MUTANT("rest-beat-skips-gap")) {
    COTERIE_COVERAGE_MARK("rest: a beat follows a gap");
    return;
  }
  for (IdleClaim& change : beat.changes) {
    before_change(change.group);
    Claims& claims = heard_[change.group];
    claims.erase(from);
    if (change.term) claims.emplace(from, std::move(change));
  }
  peer.complete = beat.number;
  peer.contact.heard_at = now;
  peer.contact.wall = beat.wall;
  peer.contact.link_broke = false;
  if (!answers || beat.heard <= peer.answered) return;
  peer.answered = beat.heard;
  peer.contact.answered_at = now.monotonic;
  if (const uint64_t age = number_ - beat.heard; age < sent_at_.size())
    peer.contact.holds_after = sent_at_[static_cast<size_t>(age)];
  if (COTERIE_MUTANT("rest-fresh-from-arrival")) peer.contact.holds_after = now;
}

void NodeBeats::on_link_broken(NodeId peer) {
  if (const auto found = peers_.find(peer); found != peers_.end())
    found->second.contact.link_broke = true;
}

bool NodeBeats::check_contacts(Instant now) {
  bool changed = std::exchange(partners_changed_, false);
  for (auto& [node, peer] : peers_) {
    Contact& known = peer.contact;
    const bool in_touch =
        known.is_partner && !known.link_broke && now < known.answered_at + options_.silence_max;
    changed |= std::exchange(known.in_touch, in_touch) != in_touch;
  }
  return changed;
}

Beat NodeBeats::beat_for(Peer& peer, Now now) {
  Beat beat{run_, number_, now.wall, peer.run, peer.newest, peer.told};
  if (peer.complete < peer.newest) beat.wanted_from = peer.complete + 1;
  peer.sent_at = now.monotonic;
  if (peer.told >= changed_in_) return beat;
  for (const auto& [group, own] : own_) {
    if (own.beat > peer.told) beat.changes.push_back(own.claim);
  }
  peer.told = changed_in_;
  return beat;
}

std::vector<std::pair<NodeId, Beat>> NodeBeats::take_due(Now now) {
  std::vector<std::pair<NodeId, Beat>> beats;
  if (!has_started() ||
      (!sent_at_.empty() && now.monotonic < sent_at_.front().monotonic + options_.interval * 3 / 4))
    return beats;
  ++number_;
  sent_at_.push_front(now);
  if (sent_at_.size() > beats_remembered) sent_at_.pop_back();
  for (auto& [node, peer] : peers_) {
    const bool is_due =
        peer.contact.is_partner ||
        now.monotonic >= peer.sent_at + options_.interval * beat_intervals_for_others;
    if (peer.is_listed && is_due) beats.emplace_back(node, beat_for(peer, now));
  }
  return beats;
}

Instant NodeBeats::next_deadline() const {
  if (sent_at_.empty() || peers_.empty()) return Instant::never();
  Instant next = sent_at_.front().monotonic + options_.interval * 5 / 4;
  for (const auto& [node, peer] : peers_) {
    if (peer.contact.in_touch)
      next = std::min(next, peer.contact.answered_at + options_.silence_max);
  }
  return next;
}

}  // namespace coterie::shard
