// See node.h. The start and the stop of a node are in node_lifecycle.cc.
#include "coterie/server/node/node.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/eventual_writes.h"
#include "coterie/server/node/member_changes.h"
#include "coterie/server/node/sites.h"

namespace coterie::node {

namespace {
// A peer that has said nothing for this long may have been replaced
constexpr Duration silent_after = seconds(3);

constexpr Duration shut_down_interval = milliseconds(20);  // between looks at what it waits for
constexpr Duration hand_over_interval = seconds(1);        // between attempts of a diverged leader

std::string name(NodeId node) { return "node " + std::to_string(node.value); }

Reply refusal_in_doubt(const std::string& outcome) {
  return reply_error("LOADING " + outcome +
                     ": this node has just started, and is asking whether it is still a member");
}
}  // namespace

void Node::on_frame(NodeId from, Payload frame) {
  if (phase_ == Phase::closing) return;
  auto message = decode_frame(frame);
  if (!message) {
    world_.log(world::LogLevel::warning,
               "malformed frame from " + name(from) + ": " + message.error().message);
    return;
  }
  if (auto* raft_message = std::get_if<raft::Message>(&*message)) {
    if (bootstrap_ && (phase_ == Phase::empty || phase_ == Phase::given_up) &&
        raft_message->to == identity_.replica) {
      // A leader has taken this replica in: from now on it belongs to that cluster.
      auto record = bootstrap_->record_of(from);
      if (record && (!former_ || former_ == record->cluster) && !removed_) adopt(*record);
      return;
    }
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

void Node::on_message(NodeId from, NodeMessage&& message) {
  if (auto* hello = std::get_if<Hello>(&message)) return on_hello(from, *hello);
  if (auto* notice = std::get_if<RosterNotice>(&message)) return on_notice(from, notice->roster);
  if (!same_cluster(from)) return;
  if (auto* question = std::get_if<Question>(&message))
    return questions_.on_question(from, *question);
  if (auto* answer = std::get_if<Answer>(&message))
    return questions_.on_answer(from, std::move(*answer));
  if (!awake()) return;
  if (auto* busy = std::get_if<Busy>(&message)) return on_busy(from, *busy);
  if (auto* request = std::get_if<MemberRequest>(&message))
    return member_changes_->on_request(from, *request);
  if (auto* reply = std::get_if<MemberReply>(&message)) return member_changes_->on_reply(*reply);
  if (auto* notice = std::get_if<RemovalNotice>(&message))
    return member_changes_->notices().on_message(from, *notice);
  if (auto* lease = std::get_if<LeaseMessage>(&message)) return replica_->on_lease(from, *lease);
  if (auto* report = std::get_if<KeysRead>(&message)) return replica_->on_keys_read(*report);
  if (auto* forward = std::get_if<Forward>(&message))
    return replica_->on_forward(from, std::move(*forward));
  if (auto* wanted = std::get_if<ProgressWanted>(&message))
    return replica_->copies().on_wanted(from, *wanted);
  if (auto* progress = std::get_if<LogProgress>(&message))
    return replica_->copies().on_progress(from, *progress);
  replica_->on_refused(std::get<ForwardRefused>(message));
}

void Node::on_busy(NodeId from, const Busy& busy) {
  Peer& peer = peers_.at(from);
  peer.heard_at = world_.now().monotonic;
  world_.network().peer_is_busy(from);
  replica_->on_busy(peer.hello, busy);
}

bool Node::silent(const Peer& peer) const {
  return !peer.heard || world_.now().monotonic - peer.heard_at >= in_proportion(silent_after);
}

Duration Node::in_proportion(Duration usual) const {
  return node::in_proportion(usual, options_.replica.raft.election_timeout_min);
}

// What the peers have said meanwhile is still unread.
void Node::excuse_own_work() {
  const Duration time = awake() ? replica_->excuse_own_work() : Duration();
  if (time.ns == 0) return;
  const Instant now = world_.now().monotonic;
  for (auto& [node, peer] : peers_) peer.heard_at = std::min(peer.heard_at + time, now);
}

// What the directory held may not be durable yet, when the process before was killed: until it is,
// this replica says nothing that depends on it.
bool Node::awake() const {
  return replica_ && log_->recovered_is_durable() && !history_->went_back();
}

// Others hear of an identity, and of a bootstrap record, when they are durable.
bool Node::introduces_itself() const {
  return phase_ != Phase::clearing && phase_ != Phase::bootstrap && phase_ != Phase::closing;
}

bool Node::same_cluster(NodeId from) const {
  const auto found = peers_.find(from);
  if (found == peers_.end() || !found->second.heard) return false;
  // One that is not in a cluster yet is being taken into this one.
  const ClusterId theirs = found->second.hello.belongs_to();
  return !theirs || theirs == identity_.cluster;
}

void Node::on_hello(NodeId from, const Hello& hello) {
  if (hello.node != from || hello.version != wire_version || !welcomes(from, hello)) return;
  Peer& peer = peers_.at(from);
  const Instant now = world_.now().monotonic;
  const bool another = peer.heard && peer.hello.replica != hello.replica;
  if (another && !silent(peer)) {
    COTERIE_COVERAGE_MARK("node: two replicas say they are one node");
    if (!std::exchange(peer.warned, true)) {
      world_.log(world::LogLevel::warning,
                 "two processes say they are " + name(from) +
                     ": give each its own --node, or wait if its disk was just replaced");
    }
    return;
  }
  const ClusterId mine = belongs_to();
  if (mine && hello.belongs_to() && hello.belongs_to() != mine) {
    if (!std::exchange(peer.warned, true)) {
      world_.log(world::LogLevel::error,
                 name(from) + " belongs to another cluster (" + hello.belongs_to().text() +
                     ", this one is " + mine.text() +
                     "): start it with its own cluster's addresses or an empty --data");
    }
    peer.hello = hello;
    peer.heard = true;
    peer.heard_at = now;
    return stop_if_misplaced();
  }
  // Replicas of data groups come and go while the link stays up, so this one may have missed ours.
  if (is_data_group() && (!peer.heard || another)) hello_at_ = {0};
  peer.hello = hello;
  peer.heard = true;
  peer.heard_at = now;
  peer.warned = false;
  questions_.on_hello(hello);
  divergence_.on_hello(hello);
  sites_->on_hello(hello);
  if (bootstrap_) bootstrap_->heard(hello);
  if (replica_) history_->heard(hello, replica_->raft());
  if (awake() && stops_for(history_->conflict(hello, replica_->raft()))) return;
  members_->heard(hello);
  if (replica_) replica_->on_hello(hello, members_->admits(hello));
  if (replica_ && !is_data_group()) member_changes_->notices().on_hello(hello);
  if (awake() && !members_->is_leaving(from)) member_changes_->tend(hello);
}

// When a majority of the named nodes is one cluster and this directory is of another, it is this
// one that is wrong.
void Node::stop_if_misplaced() {
  const ClusterId mine = belongs_to();
  std::map<ClusterId, size_t> others;
  for (const auto& [node, peer] : peers_) {
    if (peer.heard && peer.hello.cluster && peer.hello.cluster != mine)
      ++others[peer.hello.cluster];
  }
  for (const auto& [cluster, count] : others) {
    if (count < size_.nodes / 2 + 1) continue;
    misplaced_ = true;
    world_.stop("the data directory belongs to another cluster (" + mine.text() +
                ", the others are " + cluster.text() +
                "): use an empty --data, or this directory's own --cluster");
  }
}

// Going on would discard committed entries, here or on another node.
bool Node::stops_for(const std::optional<std::string>& conflict) {
  if (!conflict) return false;
  misplaced_ = true;
  world_.stop(*conflict);
  return true;
}

void Node::on_link(NodeId peer, world::LinkChange change) {
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return;
  if (change == world::LinkChange::outgoing_up) {
    found->second.linked = true;
    if (introduces_itself()) say_hello(peer);
  } else if (change == world::LinkChange::outgoing_down) {
    found->second.linked = false;
  }
  questions_.on_link(peer, change);
  sites_->on_link(peer, change);
  if (replica_) replica_->on_link(peer, change);
}

Hello Node::own_hello() const {
  Hello hello;
  hello.node = options_.node;
  hello.replica = identity_.replica;
  hello.cluster = identity_.cluster;
  hello.bootstrap = identity_.bootstrap;
  for (const auto& [node, address] : options_.named) {
    if (options_.may_found || node == options_.node) hello.named.push_back(node);
  }
  hello.resp_address = options_.resp_address;
  hello.http_address = options_.http_address;
  hello.cluster_port = options_.cluster_port;
  hello.wall = world_.now().wall;
  hello.disk_full = room_.full;
  hello.log_room = room_.told();
  hello.feature_level = options_.replica.feature_level;
  hello.given_up = phase_ == Phase::given_up;
  hello.former = former_;
  hello.memory_ceiling = options_.replica.memory_ceiling;
  if (hello.memory_ceiling != first_ceiling_) hello.ceiling_of_node = first_ceiling_;
  hello.feature_level_max = parameters_.feature_level_max;
  hello.eventual_commands = eventual_->backlog().stored() - eventual_->backlog().dropped();
  hello.peer_address = options_.peer_address;
  hello.roster_version = members_->committed().version;
  hello.generation = members_->generation();
  divergence_.add_to(hello);
  sites_->add_to(hello, replica_.get());
  return hello;
}

void Node::say_hello(NodeId to) {
  Hello hello = own_hello();
  if (replica_) history_->take_mark(replica_->raft());
  history_->introduce(to, hello);
  world_.network().send(to, encode_frame(NodeMessage{std::move(hello)}));
}

void Node::say_hello_to_all() {
  hello_at_ = world_.now().monotonic + options_.hello_interval;
  for (const auto& [node, peer] : peers_) {
    if (peer.linked) say_hello(node);
  }
  if (size_.may_change) tend_members();
}

void Node::set_addresses(std::string resp, std::string http, uint16_t cluster_port) {
  options_.cluster_port = cluster_port;
  options_.resp_address = std::move(resp);
  options_.http_address = std::move(http);
  hello_at_ = {0};
}

void Node::compare_replicas() {
  const Instant now = world_.now().monotonic;
  for (const StateDigest& digest : replica_->state_checks().work(now)) {
    divergence_.on_own_digest(digest);
    replica_->backup_readers().on_digest(digest);
  }
  if (divergence_.refusal().empty()) return;
  COTERIE_COVERAGE_MARK("node: its replica has diverged");
  replica_->distrust_state();
  if (now < hand_over_at_ || !transfer_leadership(NodeId(0))) return;
  hand_over_at_ = now + hand_over_interval;
  world_.want_turn();
}

Ticket Node::refuse_diverged() {
  refused_.emplace_back(next_ticket_,
                        reply_error("CLUSTERDOWN not executed: " + divergence_.refusal()));
  world_.want_turn();
  return next_ticket_++;
}

void Node::end_turn() {
  if (phase_ == Phase::closing) {
    log_->flush(world_.now());
    early_.give_up();
    wakes_at_ = world_.now().monotonic + shut_down_interval;
    world_.wake_at(wakes_at_);
    return deliver_answers();
  }
  if (was_busy()) excuse_own_work();
  if (phase_ == Phase::empty) try_bootstrap();
  if (!replica_) early_.tick(world_.now());
  if (replica_) check_own_disk();
  if (awake()) {
    check_disks();
    member_changes_->end_turn();
    replica_->end_turn();
    if (!replica_->state_checks().idle() || !divergence_.refusal().empty()) compare_replicas();
    const bool unfit = room_.full || shut_down_done_ || !divergence_.refusal().empty();
    // The shard map says who should lead a data group.
    if (!is_data_group() && sites_->end_turn(*replica_, identity_.cluster, unfit)) hello_at_ = {0};
  } else {
    log_->flush(world_.now());
    if (replica_) replica_->await_recovery(recovery_refusal());
  }
  const Instant now = world_.now().monotonic;
  if (eventual_->has_work()) eventual_->end_turn(replica_.get(), awake());
  follow_members();
  members_->end_turn(now);
  if (removed_ && !leaving_) leave_cluster();
  if (replica_) history_->end_turn(replica_->raft(), now);
  if (history_->take_news()) hello_at_ = {0};
  if (now >= hello_at_ && introduces_itself()) say_hello_to_all();
  deliver_answers();
  if (was_busy()) excuse_own_work();  // before the next turn's messages and clients see the clock
  drive_shut_down();
  set_wake();
}

void Node::deliver_answers() {
  sink_.on_key_accesses();
  questions_.end_turn();
  auto answers = early_.take_answers();
  if (replica_) {
    auto more = replica_->take_answers();
    if (eventual_->has_work()) eventual_->take_own_reply(more);
    if (answers.empty()) answers.swap(more);
    answers.insert(answers.end(), std::make_move_iterator(more.begin()),
                   std::make_move_iterator(more.end()));
    member_changes_->take_answers(answers);
  }
  if (!divergence_.refusal().empty()) {
    // These were asked before the divergence was known, and answered from the wrong data.
    for (auto& [ticket, reply] : answers)
      reply =
          reply_error("UNKNOWN the outcome of this command is not known: " + divergence_.refusal());
  }
  for (auto& refusal : std::exchange(refused_, {})) answers.push_back(std::move(refusal));
  if (eventual_->has_work()) {
    for (auto& answer : eventual_->take_answers()) answers.push_back(std::move(answer));
  }
  if (!answers.empty()) sink_.on_replies(answers);
  first_request_at_.reset();  // last, since an answer may lead to a request
}

void Node::set_wake() {
  Instant next = std::min(hello_at_, questions_.next_deadline());
  if (awake())
    next = std::min({next, replica_->next_deadline(), replica_->state_checks().next_deadline()});
  if (awake()) next = std::min(next, sites_->next_deadline());
  if (awake() && !member_changes_->idle()) next = std::min(next, member_changes_->next_deadline());
  if (shut_down_done_) next = std::min(next, world_.now().monotonic + shut_down_interval);
  next = std::min(next, replica_ ? history_->next_deadline() : early_.next_deadline());
  if (eventual_->has_work()) next = std::min(next, eventual_->next_deadline());
  wakes_at_ = next;
  world_.wake_at(next);
}

// The timeouts of a turn's requests count from the first: the clocks cost a twentieth of a GET.
Now Node::time_of_requests() {
  if (!first_request_at_) first_request_at_ = world_.now();
  return *first_request_at_;
}

Ticket Node::write(const state::CommandDefinition& definition, uint8_t db,
                   std::span<const std::string_view> args, state::Caller caller) {
  if (!divergence_.refusal().empty()) return refuse_diverged();
  if (removed_) return refuse_removed();
  const Ticket ticket = next_ticket_++;
  if (replica_) {
    replica_->write(ticket, definition, db, args, time_of_requests(), caller);
  } else {
    early_.submit(ticket, definition, db, args, EarlyRequest::Way::write, world_.now());
  }
  return ticket;
}

Ticket Node::read(const state::CommandDefinition& definition, uint8_t db,
                  std::span<const std::string_view> args, bool stale, state::Caller caller) {
  if (!divergence_.refusal().empty()) return refuse_diverged();
  if (removed_) return refuse_removed();
  const Ticket ticket = next_ticket_++;
  if (replica_ && stale && members_->is_in_doubt() && !peers_.empty()) {
    refused_.emplace_back(ticket, refusal_in_doubt("not executed"));
    world_.want_turn();
  } else if (replica_) {
    replica_->read(ticket, definition, db, args, stale, time_of_requests(), caller);
  } else {
    const auto way = stale ? EarlyRequest::Way::stale_read : EarlyRequest::Way::read;
    early_.submit(ticket, definition, db, args, way, world_.now());
  }
  return ticket;
}

// A request can also follow from an answer, when the turn's work is over. So these ask for a turn.
Ticket Node::write_eventually(const state::CommandDefinition& definition, uint8_t db,
                              std::span<const std::string_view> args, state::Caller caller,
                              std::string_view user) {
  if (!divergence_.refusal().empty()) return refuse_diverged();
  if (removed_) return refuse_removed();
  world_.want_turn();
  if (replica_ && members_->is_in_doubt() && !peers_.empty()) {
    refused_.emplace_back(next_ticket_, refusal_in_doubt("not stored"));
    return next_ticket_++;
  }
  return eventual_->accept(replica_.get(), definition, db, args, caller, user,
                           parameters_.eventual_backlog_bytes_max);
}

Ticket Node::await_eventual(std::optional<Duration> timeout) {
  world_.want_turn();
  return eventual_->await(timeout);
}

void Node::set_parameters(const NodeParameters& parameters) {
  if (parameters.feature_level_max != parameters_.feature_level_max) hello_at_ = {0};
  parameters_ = parameters;
  if (replica_) replica_->set_parameters(parameters_);
}

void Node::cancel(Ticket ticket) {
  if (eventual_->end_wait(ticket, replica_.get(), false)) return;
  replica_ ? replica_->cancel(ticket) : early_.cancel(ticket);
}

bool Node::unblock(Ticket ticket) {
  return eventual_->end_wait(ticket, replica_.get(), true) ||
         (replica_ && replica_->unblock(ticket));
}

std::optional<Ticket> Node::save() {
  if (!replica_) return {};
  if (!divergence_.refusal().empty()) return refuse_diverged();
  if (!recovery_refusal().empty()) return refuse_in_recovery();
  replica_->save(next_ticket_);
  return next_ticket_++;
}

Ticket Node::read_backup(uint64_t reader, const BackupRequest& request) {
  if (!replica_) return 0;
  if (!divergence_.refusal().empty()) return refuse_diverged();
  if (removed_) return refuse_removed();
  if (!recovery_refusal().empty()) return refuse_in_recovery();
  replica_->backup_readers().submit(next_ticket_, reader, request, identity_.cluster,
                                    freshness().next_round);
  return next_ticket_++;
}

void Node::end_backup(uint64_t reader) {
  if (replica_) replica_->backup_readers().end(reader);
}

uint64_t Node::pending_bytes() const {
  return replica_ ? replica_->pending_bytes() : early_.pending_bytes();
}

size_t Node::arguments_max() const {
  const bool raised = replica_ && replica_->level_of_next_write() > 1;
  return raised ? state::batch_arguments_max : state::batch_arguments_max_level_1;
}

Ticket Node::ask_others(const std::vector<std::string>& words, Duration timeout) {
  return questions_.ask(next_ticket_, words, timeout) ? next_ticket_++ : 0;
}

Reply Node::copies(bool synced) const {
  return replica_ ? replica_->copies().count(replica_->last_applied(), synced)
                  : Gateway::copies(synced);
}

Ticket Node::await_copies(const CopiesWanted& wanted) {
  if (!replica_ || !replica_->copies().await(next_ticket_, replica_->last_applied(), wanted))
    return 0;
  return next_ticket_++;
}

NodeId Node::leader() const {
  if (!replica_ || replica_->raft().hands_over()) return {};
  const NodeId leader = replica_->raft().leader();
  const auto peer = peers_.find(leader);
  return peer == peers_.end() || peer->second.linked ? leader : NodeId{};
}

bool Node::transfer_leadership(NodeId to) {
  if (!replica_ || replica_->raft().role() != raft::Role::leader) return false;
  if (to && sites_->is_drained(to)) return false;
  replica_->transfer_leadership(to ? to : sites_->successor(replica_->raft()));
  return true;
}

std::optional<Duration> Node::drain_grace() const { return sites_->grace(); }

std::string Node::drain_reason() const { return sites_->drain_reason(replica_.get()); }

}  // namespace coterie::node
