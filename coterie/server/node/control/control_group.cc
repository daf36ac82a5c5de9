// See control_group.h.
#include "coterie/server/node/control/control_group.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace coterie::node {

namespace {
constexpr Duration removal_notice_patience = milliseconds(500);
}  // namespace

Result<std::unique_ptr<ControlGroup>> ControlGroup::start(world::World& world, NodeOptions options,
                                                          ClientSink& clients, Tickets& tickets) {
  std::unique_ptr<ControlGroup> group(
      new ControlGroup(world, std::move(options), clients, tickets));
  COTERIE_CHECK(group->eventual_.backlog().open(group->options_.log.keys,
                                                group->options_.accepts_damaged_backlog));
  COTERIE_CHECK(group->open());
  return group;
}

ControlGroup::ControlGroup(world::World& world, NodeOptions options, ClientSink& clients,
                           Tickets& tickets)
    : Group(GroupIo(world), std::move(options), clients, tickets),
      eventual_(world, options_.node, tickets),
      notices_(world, eventual_, in_proportion(removal_notice_patience, election_timeout())),
      questions_(world, clients),
      zones_(world, clients, options_.node, options_.zone, election_timeout()) {}

void ControlGroup::start_replica(store::Recovery&& recovery,
                                 std::optional<LoadedSnapshot>&& snapshot,
                                 const BootstrapRecord& record) {
  Group::start_replica(std::move(recovery), std::move(snapshot), record);
  // For the notice of a cluster that has no roster.
  if (options_.claim_patience && options_.named.size() > 1 && roster().version == 0)
    io_.links()->set_peers(members_->peers());
  replica_->snapshotter().scrubber().also_check(
      [this](store::FileChecks& checks) { eventual_.backlog().list_checks(checks); });
  replica_->snapshotter().renewal().also_wait_for(
      [this] { return eventual_.backlog().master_keys(); });
  erasure_.include({[this] { eventual_.backlog().outdate_files(); },
                    [this] { return eventual_.backlog().has_outdated_files(); }});
}

Group::Answers ControlGroup::run_turn() {
  run_replica();
  if (!closing_) {
    const bool unfit = disk_is_full() || is_stopping() || has_diverged();
    if (awake() && zones_.end_turn(*replica_, cluster(), unfit)) say_hello_soon();
    if (eventual_.has_work()) eventual_.end_turn(replica(), awake());
  }
  talk_to_peers();
  sink_.on_key_accesses();
  questions_.end_turn();
  Answers answers = take_answers();
  if (!eventual_.has_work()) return answers;
  eventual_.take_own_reply(answers);
  for (auto& answer : eventual_.take_answers()) answers.push_back(std::move(answer));
  return answers;
}

void ControlGroup::end_turn() {
  finish_turn();
  if (closing_) return;
  wakes_at_ = std::min(wakes_at_, questions_.next_deadline());
  if (awake()) wakes_at_ = std::min(wakes_at_, zones_.next_deadline());
  if (eventual_.has_work()) wakes_at_ = std::min(wakes_at_, eventual_.next_deadline());
}

void ControlGroup::set_keys(const std::shared_ptr<const store::Keyring>& keys) {
  Group::set_keys(keys);
  eventual_.backlog().set_keys(keys);
}

NodeStatus ControlGroup::status() const {
  NodeStatus status = Group::status();
  status.eventual = eventual_.status(replica());
  for (MemberStatus& member : status.members) {
    if (member.node == options_.node) member.eventual_commands = status.eventual.commands;
  }
  zones_.add_to(status, replica());
  return status;
}

// Requests ----------------------------------------------------------------------------------------

// A request can also follow from an answer, when the turn's work is over. So these ask for a turn.
Ticket ControlGroup::write_eventually(const state::CommandDefinition& definition, uint8_t db,
                                      std::span<const std::string_view> args, state::Caller caller,
                                      std::string_view user) {
  if (!serves_clients()) return refuse(refusal());
  io_.want_turn();
  if (const std::string error = refusal_in_doubt("not stored"); !error.empty())
    return refuse(error);
  eventual_.backlog().set_wide_batches(log_.has_wide_batches());
  return eventual_.accept(replica_.get(), definition, db, args, caller, user,
                          parameters_.eventual_backlog_bytes_max);
}

Ticket ControlGroup::await_eventual(std::optional<Duration> timeout) {
  io_.want_turn();
  return eventual_.await(timeout);
}

void ControlGroup::cancel(Ticket ticket) {
  if (!eventual_.end_wait(ticket, replica(), false)) Group::cancel(ticket);
}

bool ControlGroup::unblock(Ticket ticket) {
  return eventual_.end_wait(ticket, replica_.get(), true) || Group::unblock(ticket);
}

Ticket ControlGroup::ask_others(const std::vector<std::string>& words, Duration timeout) {
  const Ticket ticket = tickets_.take();
  return questions_.ask(ticket, words, timeout) ? ticket : 0;
}

// Peers -------------------------------------------------------------------------------------------

Hello ControlGroup::own_hello() const {
  Hello hello = Group::own_hello();
  hello.peer_address = options_.peer_address;
  hello.resp_address = options_.resp_address;
  hello.http_address = options_.http_address;
  hello.cluster_port = options_.cluster_port;
  hello.eventual_commands = eventual_.backlog().stored() - eventual_.backlog().dropped();
  hello.erased_ms = erased_ms_of_node_;
  hello.safeguards = options_.safeguards.has;
  hello.lacked_safeguards = options_.safeguards.lacks;
  hello.demands_secret = options_.safeguards.demands_secret;
  zones_.add_to(hello, replica());
  return hello;
}

void ControlGroup::on_peer_hello(const Hello& hello) {
  questions_.on_hello(hello);
  zones_.on_hello(hello);
}

void ControlGroup::on_node_message(NodeId from, NodeMessage& message) {
  if (const auto* question = std::get_if<Question>(&message)) {
    questions_.on_question(from, *question);
  } else if (auto* answer = std::get_if<Answer>(&message)) {
    questions_.on_answer(from, std::move(*answer));
  } else if (const auto* notice = std::get_if<RemovalNotice>(&message);
             notice != nullptr && awake()) {
    notices_.on_message(from, *notice);
  }
}

void ControlGroup::on_link(NodeId peer, world::LinkChange change) {
  if (!peers_.contains(peer)) return;
  Group::on_link(peer, change);
  questions_.on_link(peer, change);
  zones_.on_link(peer, change);
  notices_.forget_notice(peer);
}

void ControlGroup::forget_peer(NodeId peer) {
  Group::forget_peer(peer);
  questions_.on_link(peer, world::LinkChange::incoming_down);
  zones_.forget(peer);
  notices_.forget_notice(peer);
}

void ControlGroup::update_links() {
  listen_for_peers();
  io_.links()->set_peers(members_->peers());
}

void ControlGroup::listen_for_peers() {
  const std::string address = members_->own_address();
  if (!options_.peer_address.empty() || address.empty()) return;
  const Result<void> opened = io_.links()->listen_at(address);
  if (opened) return;
  // `coterie member update` may have given it a wrong address. Its peers also try the one that it has
  // stated, and hear of any other in its Hello.
  const Seat* seat = members_->newest().find(options_.node);
  if (belongs_to() && seat != nullptr && seat->stated != address) {
    for (const std::string& other : {seat->stated, options_.default_peer_address}) {
      if (other.empty() || other == address || !io_.links()->listen_at(other)) continue;
      options_.peer_address = other;
      return io_.log(
          world::LogLevel::warning,
          fmt::format("the member list gives {0} as the peer address of this node, but: {1}. It "
                      "listens at {2}: correct the list with `coterie member update {3} {2}`",
                      address, opened.error().message, other, options_.node));
    }
  }
  io_.stop(fmt::format(
      "the other nodes expect this one at {}, but: {}. Choose its peer address with --peer-listen",
      address, opened.error().message));
}

void ControlGroup::set_addresses(std::string resp, std::string http, uint16_t cluster_port) {
  options_.cluster_port = cluster_port;
  options_.resp_address = std::move(resp);
  options_.http_address = std::move(http);
  say_hello_soon();
}

void ControlGroup::set_safeguards(const NodeSafeguards& safeguards) {
  if (std::exchange(options_.safeguards, safeguards) != safeguards) say_hello_soon();
}

bool ControlGroup::is_peer(NodeId node) const {
  const auto found = peers_.find(node);
  return cluster() && found != peers_.end() && found->second.heard &&
         found->second.hello.belongs_to() == cluster();
}

std::vector<NodeId> ControlGroup::peers() const {
  std::vector<NodeId> nodes;
  nodes.reserve(peers_.size());
  for (const auto& [node, peer] : peers_) nodes.push_back(node);
  return nodes;
}

void ControlGroup::tell_erased(int64_t request_ms) {
  if (std::exchange(erased_ms_of_node_, request_ms) == request_ms) return;
  say_hello_soon();
  io_.want_turn();
}

std::vector<ControlGroup::MemberErasure> ControlGroup::erasures() const {
  std::vector<MemberErasure> all;
  for (const auto& [node, address] : members_->listed()) {
    if (node == options_.node) {
      all.push_back({node, erased_ms_of_node_, true});
    } else if (const auto peer = peers_.find(node); peer != peers_.end() && same_cluster(node)) {
      all.push_back({node, peer->second.hello.erased_ms,
                     !peer->second.is_silent(now().monotonic, election_timeout())});
    } else {
      all.push_back({node});
    }
  }
  return all;
}

uint64_t ControlGroup::memory_ceiling_of(NodeId node) const {
  if (node == options_.node)
    return NodeCeiling{whole_ceiling_, options_.replica.ceiling_percent}.bytes();
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return 0;
  const Hello& hello = peer->second.hello;
  const uint64_t of_node = std::max(hello.memory_ceiling, hello.ceiling_of_node);
  return NodeCeiling{of_node, hello.ceiling_percent}.bytes();
}

// The end -----------------------------------------------------------------------------------------

std::string ControlGroup::removal_message() const {
  return fmt::format(
      "node {} was removed from its cluster, and its data cannot be used there again. Disable this "
      "service, or start it with an empty --data and --join to add it as a new node",
      options_.node);
}

void ControlGroup::on_removed() {
  if (std::exchange(leaving_, true)) return;
  io_.log(world::LogLevel::warning, removal_message());
  if (options_.on_removed) return options_.on_removed();
  if (!is_stopping()) shut_down([this] { io_.stop(removal_message()); });
}

void ControlGroup::shut_down(std::function<void()> done) {
  if (!removed()) eventual_.stop();
  Group::shut_down(std::move(done));
}

bool ControlGroup::may_close(bool late) {
  const Backlog& backlog = eventual_.backlog();
  const uint64_t left = backlog.stored() - backlog.dropped();
  // A removed node will not be back to deliver its writes of EVENTUAL.
  if (removed()) {
    if (!late && (left > 0 || backlog.uses_disk()) && replica_ && replica_->raft().leader())
      return false;
    eventual_.stop();
  }
  if (!Group::may_close(late)) return false;
  if (!late && (backlog.uses_disk() || (replica_ && !questions_.idle()))) return false;
  if (removed() && left > 0) {
    io_.log(world::LogLevel::warning,
            std::to_string(left) +
                " writes of EVENTUAL may not have been applied: to deliver them, move the "
                "*.eventual files into the data directory of a stopped member");
  }
  return true;
}

}  // namespace coterie::node
