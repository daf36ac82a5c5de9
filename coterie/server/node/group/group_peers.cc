// See group.h. What a group hears from its peers and tells them, and how they come and go with the
// list of members (members.h).
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/group/group.h"
#include "coterie/server/node/tiering/tiering.h"

namespace coterie::node {

namespace {
constexpr Duration redial_interval = seconds(5);
constexpr Duration take_in_patience = seconds(5);
constexpr Duration follow_patience = seconds(30);  // for a peer to join a recovered control group

std::string name(NodeId node) { return "node " + std::to_string(node.value); }

std::string wrong_kind_advice(NodeId node, bool place_of_witness) {
  return fmt::format(
      "node {0} has the place of {1}: start it {2} --witness, or run `coterie member remove {0}` "
      "first",
      node, place_of_witness ? "the witness" : "a node with data",
      place_of_witness ? "with" : "without");
}

// Empty: its sender knows and allows the feature level `least`.
std::string why_too_old(const Hello& hello, uint16_t least) {
  if (allowed_level(hello.feature_level, hello.feature_level_max) >= least) return {};
  if (hello.feature_level >= least) {
    return fmt::format(
        "node {} is refused, because its feature-level-max is below {}: remove that setting",
        hello.node, least);
  }
  return fmt::format(
      "node {} is refused, because it runs a version before 0.5: stop all nodes and start them "
      "with this version, or upgrade all of them to 0.5 first",
      hello.node);
}

// The record of the sender's group, if that replaces the group with this identity.
std::optional<BootstrapRecord> successor_in(const Hello& hello, ClusterId identity) {
  auto record = from_wire<BootstrapRecord>(Payload::copy_of(hello.bootstrap));
  if (!record || std::ranges::count(record->replaces, identity) == 0) return std::nullopt;
  return *std::move(record);
}
}  // namespace

void Group::on_frame(NodeId from, const Payload& frame) {
  if (closing_) return;
  auto message = decode_frame(frame);
  if (!message) {
    io_.log(world::LogLevel::warning,
            "malformed frame from " + name(from) + ": " + message.error().message);
    return;
  }
  if (auto* raft_message = std::get_if<raft::Message>(&*message)) {
    if (enrollment_->takes(from, *raft_message)) return;
    // Only the log still matters to a removed node: it brings the replies to its clients.
    if (removed_ && (std::holds_alternative<raft::VoteRequest>(raft_message->body) ||
                     std::holds_alternative<raft::VoteReply>(raft_message->body)))
      return;
    if (!awake() || !same_cluster(from)) return;
    if (stops_for(history_->conflict(*raft_message, replica_->raft()))) return;
    return replica_->on_message(from, std::move(*raft_message));
  }
  on_message(from, std::get<NodeMessage>(*std::move(message)));
}

void Group::on_message(NodeId from, NodeMessage&& message) {
  if (auto* hello = std::get_if<Hello>(&message)) return on_hello(from, *hello);
  if (auto* notice = std::get_if<RosterNotice>(&message)) return on_notice(from, notice->roster);
  if (!same_cluster(from)) return;
  if (!awake()) return on_node_message(from, message);
  if (auto* busy = std::get_if<Busy>(&message)) return on_busy(from, *busy);
  if (auto* request = std::get_if<MemberRequest>(&message))
    return member_changes_->on_request(from, *request);
  if (auto* reply = std::get_if<MemberReply>(&message)) return member_changes_->on_reply(*reply);
  if (auto* lease = std::get_if<LeaseMessage>(&message)) return replica_->on_lease(from, *lease);
  if (auto* report = std::get_if<KeysRead>(&message)) return replica_->on_keys_read(*report);
  if (auto* rules = std::get_if<WitnessRules>(&message)) return replica_->on_rules(from, *rules);
  if (auto* forward = std::get_if<Forward>(&message))
    return replica_->on_forward(from, std::move(*forward));
  if (auto* wanted = std::get_if<ProgressWanted>(&message))
    return replica_->peer_progress().on_wanted(from, *wanted);
  if (auto* progress = std::get_if<LogProgress>(&message))
    return replica_->peer_progress().on_progress(from, *progress);
  if (auto* refused = std::get_if<ForwardRefused>(&message)) return replica_->on_refused(*refused);
  if (std::holds_alternative<ValuesWanted>(message) || std::holds_alternative<ValuesSent>(message))
    return replica_->on_values(from, std::move(message));
  on_node_message(from, message);
}

void Group::on_busy(NodeId from, const Busy& busy) {
  Peer& peer = peers_.at(from);
  // The message names no replica, so it must not keep one alive whose disk was replaced.
  if (!silent(peer) && !peer.warned) peer.heard_at = io_.now().monotonic;
  if (io_.links() != nullptr) io_.links()->peer_is_busy(from);
  replica_->on_busy(peer.hello, busy);
}

void Group::on_slow_link(NodeId node, WallTime delivered_up_to) {
  if (closing_ || !same_cluster(node)) return;
  Peer& peer = peers_.at(node);
  // A data group's replica may be gone, although its node sends.
  const bool is_there =
      delivered_up_to.ms - peer.hello.wall.ms <= (options_.hello_interval * 2).ms();
  if (is_there && !silent(peer) && !peer.warned) peer.heard_at = io_.now().monotonic;
  if (awake())
    replica_->on_slow_link({node, peer.hello.replica, delivered_up_to, options_.hello_interval});
}

bool Group::same_cluster(NodeId from) const {
  const auto found = peers_.find(from);
  if (found == peers_.end() || !found->second.heard) return false;
  // One that is not in a cluster yet is being taken into this one.
  const ClusterId theirs = found->second.hello.belongs_to();
  return !theirs || theirs == cluster();
}

void Group::on_hello(NodeId from, const Hello& hello) {
  if (hello.node != from || hello.version != wire_version || !is_recent_enough(hello) ||
      !welcomes(from, hello))
    return;
  Peer& peer = peers_.at(from);
  const Instant now = io_.now().monotonic;
  const bool another = peer.heard && peer.hello.replica != hello.replica;
  if (another && !silent(peer)) {
    COTERIE_COVERAGE_MARK("node: two replicas say they are one node");
    if (!std::exchange(peer.warned, true)) {
      io_.log(world::LogLevel::warning,
              "two processes say they are " + name(from) +
                  ": give each its own --node, or wait if its disk was just replaced");
    }
    return;
  }
  const ClusterId mine = belongs_to();
  if (mine && hello.belongs_to() && hello.belongs_to() != mine)
    return on_hello_of_other_cluster(peer, hello);
  if (io_.group() == only_group && !safeguards_fit(peer, hello)) return;
  // Replicas of data groups come and go while the link stays up, so this one may have missed ours.
  if (io_.group() != only_group && (!peer.heard || another)) say_hello_soon();
  peer.hello = hello;
  peer.heard = true;
  peer.heard_at = now;
  peer.warned = false;
  on_peer_hello(hello);
  divergence_.on_hello(hello);
  enrollment_->on_hello(hello);
  if (replica_) history_->heard(hello, replica_->raft());
  if (awake() && stops_for(history_->conflict(hello, replica_->raft()))) return;
  members_->heard(hello);
  if (replica_) replica_->on_hello(hello, admits(peer));
  if (awake() && !members_->is_leaving(from)) member_changes_->tend(hello);
}

// A peer that has not been heard gets no answer to any frame, in any group.
bool Group::is_recent_enough(const Hello& hello) {
  const std::string why = why_too_old(hello, least_level(options_.replica.feature_level));
  const auto peer = peers_.find(hello.node);
  if (peer == peers_.end()) return why.empty();
  const bool is_news = std::exchange(peer->second.too_old, why) != why;
  if (why.empty()) return true;
  peer->second.heard = false;
  if (is_news && io_.group() == only_group) io_.log(world::LogLevel::error, why);
  return false;
}

// Only empty nodes are compared, so that the members can gain a safeguard one by one. A node with data
// keeps those that its directory records (server/serve/security/protection_record.h).
bool Group::safeguards_fit(Peer& peer, const Hello& hello) {
  const NodeSafeguards& own = options_.safeguards;
  if (const uint32_t lacked = own.lacks & hello.safeguards; lacked != 0 && !belongs_to()) {
    lacked_safeguards_ |= lacked;
    io_.stop("this node is less protected than " + name(hello.node));
    return false;
  }
  if (hello.belongs_to() || (own.has & hello.lacked_safeguards) == 0) return true;
  peer.heard = false;
  if (!std::exchange(peer.warned, true)) {
    io_.log(
        world::LogLevel::error,
        name(hello.node) + " is new, and gets no data: it lacks safeguards, which its log names");
  }
  return false;
}

void Group::on_hello_of_other_cluster(Peer& peer, const Hello& hello) {
  const Instant now = io_.now().monotonic;
  if (silent(peer)) peer.follows_by = now + in_proportion(follow_patience, election_timeout());
  peer.hello = hello;
  peer.heard = true;
  peer.heard_at = now;
  if (const auto record = successor_in(hello, belongs_to()))
    return on_successor(hello.node, *record);
  if (replaces(hello.belongs_to())) {
    const bool is_alone = replica_ && replica_->raft().membership().voters() == 1;
    if (!is_alone || now < peer.follows_by) return;
    return stop_as_misplaced(
        "the control group was recovered from this node, but the other nodes still have a majority "
        "and do not follow it: start this node from a copy of its former directory, or with an "
        "empty --data");
  }
  if (!std::exchange(peer.warned, true)) {
    io_.log(world::LogLevel::error,
            name(hello.node) + " belongs to another cluster (" + hello.belongs_to().text() +
                ", this one is " + belongs_to().text() +
                "): start it with its own cluster's addresses or an empty --data");
  }
  stop_if_misplaced();
}

void Group::join_successor(const BootstrapRecord& record) {
  io_.want_turn();
  if (replica_) return history_->give_up("its group was recovered from another node");
  if (!enrollment_->await_successor(record)) return;
  follow_members();
  say_hello_soon();
}

// When a majority of the named nodes is one cluster and this directory is of another, it is this
// one that is wrong.
void Group::stop_if_misplaced() {
  const ClusterId mine = belongs_to();
  std::map<ClusterId, size_t> others;
  for (const auto& [node, peer] : peers_) {
    const ClusterId theirs = peer.hello.cluster;
    if (peer.heard && theirs && theirs != mine && !replaces(theirs) &&
        !successor_in(peer.hello, mine))
      ++others[theirs];
  }
  for (const auto& [cluster, count] : others) {
    if (count < size_.nodes / 2 + 1) continue;
    stop_as_misplaced("the data directory belongs to another cluster (" + mine.text() +
                      ", the others are " + cluster.text() +
                      "): use an empty --data, or this directory's own --cluster");
  }
}

// Going on would discard committed entries, here or on another node.
bool Group::stops_for(const std::optional<std::string>& conflict) {
  if (conflict) stop_as_misplaced(*conflict);
  return conflict.has_value();
}

void Group::stop_as_misplaced(const std::string& reason) {
  misplaced_ = true;
  io_.stop(reason);
}

void Group::on_link(NodeId peer, world::LinkChange change) {
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return;
  if (change == world::LinkChange::outgoing_up) {
    found->second.linked = true;
    if (introduces_itself()) say_hello(peer);
  } else if (change == world::LinkChange::outgoing_down) {
    found->second.linked = false;
  }
  if (replica_) replica_->on_link(peer, change);
}

void Group::set_ceiling_of_node(NodeCeiling ceiling) {
  ReplicaOptions& own = options_.replica;
  const double part = whole_ceiling_ == 0 ? 1
                                          : static_cast<double>(own.memory_ceiling) /
                                                static_cast<double>(whole_ceiling_);
  whole_ceiling_ = own.ceiling_of_node = ceiling.cautious;
  own.memory_ceiling = static_cast<uint64_t>(static_cast<double>(whole_ceiling_) * part);
  own.ceiling_percent = ceiling.percent;
  tiering_->set_ceiling(ceiling.bytes());
  if (replica_)
    replica_->ceiling().heard(options_.node, {own.memory_ceiling, ceiling.percent}, whole_ceiling_);
  say_hello_soon();
  io_.want_turn();
}

Hello Group::own_hello() const {
  Hello hello;
  hello.node = options_.node;
  enrollment_->add_to(hello);
  hello.zone = options_.zone;
  hello.wall = io_.now().wall;
  hello.disk_full = disk_is_full();
  hello.log_space = disks_.space().told();
  hello.feature_level = options_.replica.feature_level;
  hello.memory_ceiling = options_.replica.memory_ceiling;
  hello.ceiling_percent = options_.replica.ceiling_percent;
  if (hello.memory_ceiling != whole_ceiling_) hello.ceiling_of_node = whole_ceiling_;
  hello.witness = is_witness();
  if (replica_) hello.rules_digest = replica_->rules_digest();
  hello.tiering = replica_ ? replica_->wants_tiering() : options_.replica.tiering.on;
  hello.feature_level_max = parameters_.feature_level_max;
  hello.roster_version = members_->committed().version;
  hello.generation = members_->generation();
  divergence_.add_to(hello);
  return hello;
}

void Group::say_hello(NodeId to) {
  Hello hello = own_hello();
  if (replica_) history_->take_mark(replica_->raft());
  history_->introduce(to, hello);
  io_.send(to, encode_frame(NodeMessage{std::move(hello)}));
}

uint64_t Group::refresh_hello(uint64_t told) {
  Hello hello = own_hello();
  history_->take_mark(replica_->raft());
  for (const auto& [node, peer] : peers_) history_->introduce(node, hello);
  const uint64_t digest = digest_of_news(std::move(hello));
  if (digest != told) say_hello_soon();
  return digest;
}

void Group::set_quiescent(bool quiescent, Instant now) {
  replica_->set_quiescent(quiescent, now);
  if (hello_at_ <= now) return;
  hello_at_ = quiescent ? Instant::never() : std::min(hello_at_, now + options_.hello_interval);
}

void Group::say_hello_to_all() {
  hello_at_ = io_.now().monotonic + options_.hello_interval;
  for (const auto& [node, peer] : peers_) {
    if (peer.linked) say_hello(node);
  }
  if (size_.may_change) tend_members();
}

// Members -----------------------------------------------------------------------------------------

void Group::suggest_peers(std::map<NodeId, std::string> addresses) {
  members_->suggest(std::move(addresses));
  follow_members();
  io_.want_turn();
}

// Whether a Hello is to be taken. Whoever of the two knows less is told the roster: a stranger is
// told in any case, so that it answers if it knows more.
bool Group::welcomes(NodeId from, const Hello& hello) {
  const auto peer = peers_.find(from);
  const uint64_t version = members_->committed().version;
  if (hello.roster_version < version || (hello.roster_version > version && peer == peers_.end()))
    send_notice(from);
  if (peer == peers_.end()) return false;
  // One that has just been removed may finish what its clients began.
  const bool finishing = members_->is_leaving(from) && peer->second.heard &&
                         peer->second.hello.replica == hello.replica;
  if (finishing || !members_->bars(hello)) return true;
  peer->second.heard = false;
  if (io_.links() != nullptr) io_.links()->turn_away(from);
  return false;
}

// Whether its replica may take its node's place. REQUIRES: replica_
bool Group::admits(Peer& peer) {
  const Hello& hello = peer.hello;
  const raft::Member* member = replica_->raft().membership().find(hello.node);
  if (hello.witness == (member != nullptr && member->witness)) return members_->admits(hello);
  if (member != nullptr && replica_->proposing() && !std::exchange(peer.warned_of_kind, true))
    io_.log(world::LogLevel::error, wrong_kind_advice(hello.node, member->witness));
  return false;
}

// It was restarted with other flags just when it was being taken in.
void Group::stop_if_of_wrong_kind() {
  const raft::Raft& raft = replica_->raft();
  const raft::Member* own = raft.membership().find(raft.replica());
  if (own != nullptr && own->witness != is_witness())
    stop_as_misplaced(wrong_kind_advice(own->node, own->witness) + ". It needs an empty --data");
}

void Group::send_notice(NodeId to) {
  io_.send(to, encode_frame(NodeMessage{RosterNotice{members_->committed()}}));
}

void Group::on_notice(NodeId from, const Roster& roster) {
  if (!is_well_formed(roster) || replaces(roster.cluster)) return;
  // Whoever has answered at the address of another node may be of any cluster (see notices.h).
  const bool by_chance = from == options_.node;
  if (by_chance && roster.cluster != belongs_to()) return;
  if (!by_chance && roster.version < members_->committed().version) send_notice(from);
  if (const auto peer = peers_.find(from); peer != peers_.end() && roster.cluster != belongs_to() &&
                                           successor_in(peer->second.hello, belongs_to()))
    return;
  // A node that serves gets the roster from its leader, and need not believe a stranger.
  if (!peers_.contains(from) && not_ready_reason().empty() && size_.nodes > 1) return;
  // An empty node simply takes a roster over.
  if (belongs_to() ? roster.cluster != belongs_to() : roster.version == 0) on_claim(from, roster);
  members_->learn(roster);
  if (!belongs_to() && members_->committed().version != 0) claims_ = Claims(options_.node);
  follow_members();
}

bool Group::may_be_claimed() const {
  if (!options_.claim_patience || io_.group() != only_group || options_.named.size() > 1 ||
      members_->newest().version != 0)
    return false;
  if (!replica_) return !belongs_to() || enrollment_->was_founded_alone();
  return enrollment_->was_founded_alone() && replica_->raft().membership().members.size() == 1;
}

void Group::on_claim(NodeId from, const Roster& roster) {
  if (may_be_claimed() && (belongs_to() || !options_.joins)) {
    if (claims_.hear(from, roster)) io_.log(world::LogLevel::error, claims_.reason());
    if (claims_.have_majority())
      io_.stop("a majority of cluster " + roster.cluster.text() + " expects this node");
  } else if (belongs_to() && roster.find(options_.node) != nullptr &&
             std::exchange(ignored_claim_, roster.cluster) != roster.cluster) {
    io_.log(
        world::LogLevel::error,
        fmt::format("another cluster ({}) expects its node {} at this address: stop its node {}. "
                    "If that is the right cluster, start this node with an empty --data and --join",
                    roster.cluster.text(), options_.node, from));
  }
}

void Group::follow_members() {
  if (replica_) members_->follow(replica_->raft());
  if (!members_->take_news()) return;
  removed_ = members_->removed();
  if (removed_) return io_.want_turn();
  size_ = {std::max<size_t>(members_->listed().size(), replica_ || !options_.joins ? 1 : 2), true};
  update_links();
  update_peers();
  const uint64_t version = members_->committed().version;
  if (std::exchange(told_roster_version_, version) != version) say_hello_soon();
}

void Group::update_peers() {
  const world::Peers wanted = members_->peers();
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
      peer.linked = io_.connected(node);
      say_hello_soon();
    } else if (replica_ && peer.heard && !silent(peer) && same_cluster(node) &&
               replica_->raft().membership().find(peer.hello.replica) == nullptr) {
      replica_->on_hello(peer.hello, admits(peer));  // it may have a seat now
    }
  }
}

void Group::forget_peer(NodeId peer) {
  peers_.erase(peer);
  divergence_.forget(peer);
  if (replica_) replica_->forget(peer);
}

// With each round of Hellos.
void Group::tend_members() {
  const Instant now = io_.now().monotonic;
  for (auto& [node, peer] : peers_) {
    const bool doubtful = peer.linked && (silent(peer) || !same_cluster(node));
    const bool due = doubtful && now >= peer.redial_at;
    if (due && io_.links() != nullptr) io_.links()->try_other_address(node);
    if (!doubtful || due || peer.redial_at == Instant::never())
      peer.redial_at = now + in_proportion(redial_interval, election_timeout());
  }
  if (enrollment_->is_empty() &&
      members_->is_passed_over(now, in_proportion(take_in_patience, election_timeout())))
    return enrollment_->begin_empty();
  if (!awake()) return;
  const std::vector<raft::Member>& members = replica_->raft().membership().members;
  divergence_.set_nodes(static_cast<size_t>(
      std::count_if(members.begin(), members.end(),
                    [](const raft::Member& one) { return one.replica && !one.witness; })));
  member_changes_->tend(own_hello());
  io_.want_turn();
}

}  // namespace coterie::node
