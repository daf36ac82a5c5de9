// See zones.h.
#include "coterie/server/node/control/zones.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/cluster_settings.h"

namespace coterie::node {

namespace {
constexpr Duration zone_look_interval = milliseconds(50);
constexpr Duration commit_sample_interval = milliseconds(500);
constexpr Duration healthy_within = seconds(2);  // a healthy node was up to date so lately
constexpr Duration calm_time = seconds(60);      // without an attempt: the pauses are short again
constexpr unsigned drain_doublings_max = 3, preference_doublings_max = 6;
}  // namespace

Zones::Zones(world::World& world, ClientSink& sink, NodeId self, std::string zone,
             Duration election_timeout)
    : world_(world),
      sink_(sink),
      self_(self),
      zone_(std::move(zone)),
      election_timeout_(election_timeout) {}

void Zones::on_hello(const Hello& hello) {
  Peer& peer = peers_[hello.node];
  peer = {hello.zone, hello.healthy, hello.knows_drains, std::nullopt};
  if (!peer.zone.empty() && !state::check_zone_name(peer.zone)) peer.zone.clear();
  if (hello.draining) peer.drain = DrainProgress{hello.old_clients, hello.new_clients};
  if (!in_use()) watched_term_ = {};  // nobody has been watched meanwhile
  any_is_slow_ = is_slow(self_) || std::ranges::any_of(peers_, [this](const auto& one) {
                   return is_slow(one.first);
                 });
  const bool elsewhere = !zone_.empty() && !peer.zone.empty() && peer.zone != zone_;
  world_.network().compress_frames_to(hello.node, elsewhere && hello.takes_compressed_frames);
}

// The next process of that node may be of an older version.
void Zones::on_link(NodeId peer, world::LinkChange change) {
  if (change != world::LinkChange::outgoing_up) world_.network().compress_frames_to(peer, false);
  const auto known = peers_.find(peer);
  if (change == world::LinkChange::incoming_down && known != peers_.end())
    known->second.healthy = false;
}

bool Zones::end_turn(Replica& replica, ClusterId cluster, bool unfit) {
  unfit_ = unfit;
  const bool was_draining = grace_.has_value();
  follow_settings(replica, cluster);
  bool news = grace_.has_value() != was_draining;
  if (!in_use()) return std::exchange(told_healthy_, false) || news;
  const Instant now = world_.now().monotonic;
  if (now < look_at_) return news;
  look_at_ = now + zone_look_interval;
  watch_followers(replica.raft(), now);
  hand_over_if_due(replica, now);
  const bool healthy = is_healthy(&replica);
  const bool moved = grace_ && sink_.drain_progress().old_clients == 0;
  news |= std::exchange(told_healthy_, healthy) != healthy;
  news |= std::exchange(told_moved_, moved) != moved;
  return news;
}

void Zones::follow_settings(Replica& replica, ClusterId cluster) {
  if (std::exchange(followed_at_, replica.state().applied()) == replica.state().applied() &&
      !replica.raft().is_witness())
    return;
  const state::ClusterSettings& settings = replica.state().settings();
  if (settings.drains == drains_ && settings.prefer_zone == preferred_zone_) return;
  const bool own_drains = !settings.drains.empty() && settings.drains.cluster == cluster.text();
  if (!own_drains && drains_.empty() && settings.prefer_zone == preferred_zone_) return;
  if (!in_use()) watched_term_ = {};  // nobody has been watched meanwhile
  drains_ = own_drains ? settings.drains : state::Drains();
  preferred_zone_ = settings.prefer_zone;
  attempts_ = 0;
  next_attempt_at_ = look_at_ = world_.now().monotonic;
  const bool was_draining = std::exchange(grace_, grace_of(self_)).has_value();
  if (grace_.has_value() == was_draining) return;
  replica.set_reluctant(grace_.has_value());
  world_.log(world::LogLevel::info, grace_ ? "draining: leadership and clients move to other nodes"
                                           : "the drain is undone: this node takes clients again");
}

const std::string& Zones::zone_of(NodeId node) const {
  static const std::string none;
  if (node == self_) return zone_;
  const auto peer = peers_.find(node);
  return peer == peers_.end() ? none : peer->second.zone;
}

// If both the node and its zone are drained, the shorter time holds.
std::optional<Duration> Zones::grace_of(NodeId node) const {
  std::optional<Duration> shortest;
  if (drains_.empty()) return shortest;
  for (const std::string& target : {std::to_string(node.value), zone_of(node)}) {
    const auto found = drains_.grace_seconds.find(target);
    if (found != drains_.grace_seconds.end() && (!shortest || seconds(found->second) < *shortest))
      shortest = seconds(found->second);
  }
  return shortest;
}

Zones::Rank Zones::rank_of(NodeId node) const {
  if (is_drained(node)) return Rank::drained;
  const bool preferred = !preferred_zone_.empty() && zone_of(node) == preferred_zone_;
  return preferred ? Rank::preferred : Rank::ordinary;
}

bool Zones::gives_way(NodeId node, NodeId other) const {
  return is_slow(node) && !is_slow(other) && rank_of(other) >= rank_of(node);
}

// A node that has the log but is still applying it would hold up all writes as the leader.
bool Zones::is_healthy(const Replica* replica) const {
  if (replica == nullptr || unfit_) return false;
  const std::optional<Now> complete_at = replica->freshness().complete_at;
  return complete_at && world_.now().monotonic - complete_at->monotonic <= scaled(healthy_within);
}

void Zones::watch_followers(const raft::Raft& raft, Instant now) {
  if (raft.role() != raft::Role::leader) return healthy_since_.clear();
  if (std::exchange(watched_term_, raft.term()) != raft.term()) {
    healthy_since_.clear();
    older_commit_ = recent_commit_ = raft.commit();
  }
  if (now >= sample_commit_at_) {
    sample_commit_at_ = now + scaled(commit_sample_interval);
    older_commit_ = std::exchange(recent_commit_, raft.commit());
  }
  std::erase_if(healthy_since_,
                [&](const auto& entry) { return !raft.progress().contains(entry.first); });
  for (const auto& [node, follower] : raft.progress()) {
    const auto peer = peers_.find(node);
    if (peer != peers_.end() && peer->second.healthy && follower.member.voter &&
        !follower.member.witness && follower.recently_active && !follower.damaged &&
        !follower.snapshotting && follower.match >= older_commit_) {
      healthy_since_.emplace(node, now);
    } else {
      healthy_since_.erase(node);
    }
  }
}

// Of those with the highest rank, one that is not slow, and then the one with the longest log. 0: there is none.
NodeId Zones::best_follower(const raft::Raft& raft, Rank least, Instant healthy_since) const {
  NodeId best;
  std::tuple<Rank, bool, Index> best_merit;
  for (const auto& [node, since] : healthy_since_) {
    const auto follower = raft.progress().find(node);
    if (follower == raft.progress().end() || !follower->second.recently_active) continue;
    const std::tuple merit(rank_of(node), !is_slow(node), follower->second.match);
    if (since > healthy_since || rank_of(node) < least || (best && merit <= best_merit)) continue;
    best = node;
    best_merit = merit;
  }
  return best;
}

NodeId Zones::successor(const raft::Raft& raft) const {
  return in_use() ? best_follower(raft, Rank::ordinary, Instant::never()) : NodeId();
}

void Zones::hand_over_if_due(Replica& replica, Instant now) {
  const raft::Raft& raft = replica.raft();
  const Rank own = rank_of(self_);
  if (raft.role() != raft::Role::leader || raft.hands_over() || now < next_attempt_at_) return;
  const bool drained = own == Rank::drained;
  const Duration settle_time = scaled(usual_settle_time);
  const NodeId to = drained ? successor(raft) : best_follower(raft, own, now - settle_time);
  if (!to || (rank_of(to) == own && !gives_way(self_, to))) return;
  if (now - next_attempt_at_ > scaled(calm_time)) attempts_ = 0;
  const unsigned doublings =
      std::min(attempts_++, drained ? drain_doublings_max : preference_doublings_max);
  next_attempt_at_ =
      now + scaled(drained ? usual_drain_pause : usual_settle_time) * (int64_t{1} << doublings);
  world_.log(world::LogLevel::info,
             drained ? fmt::format("node {} should lead: this node is draining", to)
             : rank_of(to) == own
                 ? fmt::format("node {} should lead: this node has slow links or a slow disk", to)
                 : fmt::format("node {} should lead: it is in the preferred zone {}", to,
                               preferred_zone_));
  replica.transfer_leadership(to);
  world_.want_turn();
}

// A node that has just started learns of its own drain only when it has applied the log.
std::string Zones::drain_reason(const Replica* replica) const {
  if (grace_) return "this node is draining: `coterie drain --undo` ends that";
  if ((replica != nullptr && replica->freshness().complete_at) ||
      std::ranges::none_of(peers_, [](const auto& peer) { return peer.second.knows_drains; }))
    return {};
  return "this node may be drained, and has not caught up yet";
}

void Zones::add_to(Hello& hello, const Replica* replica) const {
  hello.zone = zone_;
  hello.takes_compressed_frames = world_.network().takes_compressed_frames();
  hello.healthy = in_use() && is_healthy(replica);  // a Hello stays short without zones
  hello.knows_drains = !drains_.empty();
  hello.draining = grace_.has_value();
  if (!grace_) return;
  const DrainProgress progress = sink_.drain_progress();
  hello.old_clients = progress.old_clients;
  hello.new_clients = progress.new_clients;
}

void Zones::add_to(NodeStatus& status, const Replica* replica) const {
  status.zone = zone_;
  status.preferred_zone = preferred_zone_;
  status.draining = grace_.has_value();
  for (MemberStatus& member : status.members) {
    member.zone = zone_of(member.node);
    member.draining = is_drained(member.node);
    if (member.node == self_) {
      member.healthy = in_use() && is_healthy(replica);
      if (grace_) member.drain = sink_.drain_progress();
    } else if (const auto peer = peers_.find(member.node); peer != peers_.end()) {
      member.healthy = peer->second.healthy && member.connected && !member.silent;
      member.drain = peer->second.drain;
      const world::CompressedBytes bytes = world_.network().compressed_bytes(member.node);
      member.frame_bytes = bytes.before;
      member.frame_bytes_sent = bytes.after;
    }
  }
}

}  // namespace coterie::node
