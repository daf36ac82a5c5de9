// How a node follows the members of its cluster (members.h): its peers come and go, it tells nodes
// that are behind what it knows, and it leaves when it was removed itself. See node.h.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/node/member_changes.h"
#include "coterie/server/node/node.h"
#include "coterie/server/node/sites.h"

namespace coterie::node {

namespace {
constexpr Duration redial_interval = seconds(5);
constexpr Duration take_in_patience = seconds(5);
}  // namespace

const Roster& Node::roster() const { return members_->committed(); }

uint64_t Node::memory_ceiling_of(NodeId node) const {
  if (node == options_.node) return first_ceiling_;
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return 0;
  return std::max(peer->second.hello.memory_ceiling, peer->second.hello.ceiling_of_node);
}

void Node::suggest_peers(std::map<NodeId, std::string> addresses) {
  members_->suggest(std::move(addresses));
  follow_members();
  world_.want_turn();
}

Ticket Node::change_members(const MemberChange& change) {
  if (removed_) return refuse_removed();
  if (!replica_) return 0;
  member_changes_->ask(next_ticket_, change);
  return next_ticket_++;
}

// Whether a Hello is to be taken. Whoever of the two knows less is told the roster: a stranger is
// told in any case, so that it answers if it knows more.
bool Node::welcomes(NodeId from, const Hello& hello) {
  const auto peer = peers_.find(from);
  const uint64_t version = members_->committed().version;
  if (hello.feature_level >= feature_level_of_rosters &&
      (hello.roster_version < version || (hello.roster_version > version && peer == peers_.end())))
    send_notice(from);
  if (peer == peers_.end()) return false;
  // One that has just been removed may finish what its clients began.
  const bool finishing = members_->is_leaving(from) && peer->second.heard &&
                         peer->second.hello.replica == hello.replica;
  if (finishing || !members_->bars(hello)) return true;
  peer->second.heard = false;
  world_.network().turn_away(from);
  return false;
}

void Node::send_notice(NodeId to) {
  world_.network().send(to, encode_frame(NodeMessage{RosterNotice{members_->committed()}}));
}

void Node::on_notice(NodeId from, const Roster& roster) {
  if (!is_well_formed(roster)) return;
  // Whoever has answered at the address of another node may be of any cluster (see notices.h).
  const bool by_chance = from == options_.node;
  if (by_chance && roster.cluster != belongs_to()) return;
  if (!by_chance && roster.version < members_->committed().version) send_notice(from);
  // A node that serves gets the roster from its leader, and need not believe a stranger.
  if (!peers_.contains(from) && not_ready_reason().empty() && size_.nodes > 1) return;
  if (belongs_to() && roster.cluster != belongs_to() && roster.find(options_.node) != nullptr &&
      std::exchange(claimed_by_, roster.cluster) != roster.cluster) {
    world_.log(world::LogLevel::error,
               fmt::format("another cluster ({}) expects its node {} at this address. If this is "
                           "that node, start it with an empty --data and --join",
                           roster.cluster.text(), options_.node));
  }
  members_->learn(roster);
  follow_members();
}

void Node::follow_members() {
  if (replica_) members_->follow(replica_->raft());
  if (!members_->take_news()) return;
  removed_ = members_->removed();
  if (removed_) return world_.want_turn();
  size_ = {std::max<size_t>(members_->listed().size(), replica_ || !options_.joins ? 1 : 2), true};
  listen_for_peers();
  update_peers();
  const uint64_t version = members_->committed().version;
  if (std::exchange(told_roster_version_, version) != version) hello_at_ = {0};
}

void Node::listen_for_peers() {
  const std::string address = members_->own_address();
  if (!options_.peer_address.empty() || address.empty()) return;
  const Result<void> opened = world_.network().listen_at(address);
  if (opened) return;
  // `coterie member update` may have given it a wrong address. Its peers also try the one that it has
  // stated, and hear of any other in its Hello.
  const Seat* seat = members_->newest().find(options_.node);
  if (belongs_to() && seat != nullptr && seat->stated != address) {
    for (const std::string& other : {seat->stated, options_.default_peer_address}) {
      if (other.empty() || other == address || !world_.network().listen_at(other)) continue;
      options_.peer_address = other;
      return world_.log(
          world::LogLevel::warning,
          fmt::format("the member list gives {0} as the peer address of this node, but: {1}. It "
                      "listens at {2}: correct the list with `coterie member update {3} {2}`",
                      address, opened.error().message, other, options_.node));
    }
  }
  world_.stop(fmt::format(
      "the other nodes expect this one at {}, but: {}. Choose its peer address with --peer-listen",
      address, opened.error().message));
}

void Node::update_peers() {
  const world::Peers wanted = members_->peers();
  world_.network().set_peers(wanted);
  for (auto at = peers_.begin(); at != peers_.end();) {
    const NodeId node = (at++)->first;
    const Seat* seat = members_->committed().find(node);
    const Peer& peer = peers_.at(node);
    const bool has_new_holder = seat != nullptr && peer.heard && members_->bars(peer.hello);
    if (!wanted.addresses.contains(node) || has_new_holder) forget_peer(node);
  }
  for (const auto& [node, addresses] : wanted.addresses) {
    const auto [at, is_new] = peers_.try_emplace(node);
    Peer& peer = at->second;
    if (is_new) {
      peer.linked = world_.network().connected(node);
      hello_at_ = {0};
    } else if (replica_ && peer.heard && !silent(peer) && same_cluster(node) &&
               replica_->raft().membership().find(peer.hello.replica) == nullptr) {
      replica_->on_hello(peer.hello, members_->admits(peer.hello));  // it may have a seat now
    }
  }
}

void Node::forget_peer(NodeId peer) {
  peers_.erase(peer);
  questions_.on_link(peer, world::LinkChange::incoming_down);
  divergence_.forget(peer);
  sites_->forget(peer);
  if (replica_) replica_->forget(peer);
}

// With each round of Hellos.
void Node::tend_members() {
  const Instant now = world_.now().monotonic;
  for (auto& [node, peer] : peers_) {
    const bool doubtful = peer.linked && (silent(peer) || !same_cluster(node));
    const bool due = doubtful && now >= peer.redial_at;
    if (due) world_.network().try_other_address(node);
    if (!doubtful || due || peer.redial_at == Instant::never())
      peer.redial_at = now + in_proportion(redial_interval);
  }
  if (phase_ == Phase::empty && members_->is_passed_over(now, in_proportion(take_in_patience)))
    return begin_empty();
  if (!awake()) return;
  const std::vector<raft::Member>& members = replica_->raft().membership().members;
  divergence_.set_nodes(static_cast<size_t>(std::count_if(
      members.begin(), members.end(), [](const raft::Member& one) { return bool{one.replica}; })));
  member_changes_->tend(own_hello());
  world_.want_turn();
}

std::string Node::removal_message() const {
  return fmt::format(
      "node {} was removed from its cluster, and its data cannot be used there again. Disable this "
      "service, or start it with an empty --data and --join to add it as a new node",
      options_.node);
}

void Node::leave_cluster() {
  leaving_ = true;
  if (!is_data_group()) world_.log(world::LogLevel::warning, removal_message());
  if (options_.on_removed) return options_.on_removed();
  if (!shut_down_done_) shut_down([this] { world_.stop(removal_message()); });
}

Ticket Node::refuse_removed() {
  refused_.emplace_back(
      next_ticket_,
      reply_error("CLUSTERDOWN not executed: this node was removed from the cluster"));
  world_.want_turn();
  return next_ticket_++;
}

bool Node::has_successor() const {
  if (!replica_ || removed_) return false;
  return size_.may_change ? replica_->raft().membership().voters() > 1 : options_.named.size() > 1;
}

std::string Node::waiting_for_cluster() const {
  if (!bootstrap_) return "the data directory is being prepared";
  const Roster& known = members_->committed();
  const bool may_found = !options_.joins || options_.named.size() > 1;
  if (phase_ == Phase::given_up || (known.version == 0 && may_found))
    return bootstrap_->waiting_for();
  if (known.find(options_.node) != nullptr) return "waiting to be taken in by the leader";
  return "waiting to be added to the cluster, by --join or `coterie member add`";
}

}  // namespace coterie::node
