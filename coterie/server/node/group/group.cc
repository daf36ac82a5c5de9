// See group.h.
#include "coterie/server/node/group/group.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/requests/pipelined_reads.h"
#include "coterie/server/node/tiering/tiering.h"

namespace coterie::node {

namespace {
constexpr Duration farewell_time = seconds(2);           // a removed node stays a peer for so long
constexpr Duration member_change_patience = seconds(2);  // for an election
constexpr Duration shut_down_time = milliseconds(1'500);
constexpr Duration shut_down_interval = milliseconds(20);  // between looks at what it waits for
constexpr Duration hand_over_interval = seconds(1);        // between attempts of a diverged leader
constexpr std::string_view refusal_of_removed =
    "CLUSTERDOWN not executed: this node was removed from the cluster";
}  // namespace

Group::Group(GroupIo io, NodeOptions options, ClientSink& sink, Tickets& tickets)
    : io_(std::move(io)),
      options_(std::move(options)),
      sink_(sink),
      tickets_(tickets),
      log_(
          io_.disk(), options_.log,
          [this](uint64_t number) {
            if (replica_) replica_->on_durable(number);
          },
          [this](const Error& error) { io_.stop("the log cannot be written: " + error.message); }) {
  COTERIE_ASSERT(options_.named.contains(options_.node));
  for (const auto& [node, address] : options_.named) {
    if (node != options_.node) peers_[node].linked = io_.connected(node);
  }
}

Result<void> Group::open() {
  ValueStore& values = tiering_->store();
  COTERIE_TRY(directory, io_.disk().list());
  COTERIE_CHECK(values.open(directory));
  erasure_.open(directory);
  StateTaker taker(options_.replica.codec, state::SnapshotLoader::Keep::all, &values);
  COTERIE_TRY(recovery, log_.open(&taker, loading_of_log(options_.replica)));
  if (recovery.snapshot) taker.describe(*recovery.snapshot);
  history_.emplace(io_);
  members_.emplace(io_, options_.node, options_.named,
                   in_proportion(farewell_time, election_timeout()), options_.joins);
  for (const std::string& note : recovery.notes) io_.log(world::LogLevel::warning, note);
  const auto introduce = [this] {
    if (!closing_) say_hello_to_all();
    io_.want_turn();
  };
  const auto begin = [this, introduce](const BootstrapRecord& record) {
    if (closing_) return;
    start_replica({}, {}, record);
    io_.log(world::LogLevel::info, "in cluster " + cluster().text() + " as replica " +
                                       enrollment_->identity().replica.text());
    introduce();
  };
  enrollment_.emplace(io_, options_, log_, *members_, peers_,
                      Enrollment::Callbacks{introduce, begin});
  COTERIE_TRY(record, enrollment_->open(recovery, *history_));
  if (record) {
    std::optional<LoadedSnapshot> snapshot;
    if (recovery.snapshot) snapshot = taker.loaded();
    values.find_values(!recovery.hard_state.damaged);
    start_replica(std::move(recovery), std::move(snapshot), *record);
  }
  follow_members();
  return {};
}

void Group::start_replica(store::Recovery&& recovery, std::optional<LoadedSnapshot>&& snapshot,
                          const BootstrapRecord& record) {
  history_->begin_run(cluster(), enrollment_->identity().replica);
  ReplicaOptions options = options_.replica;
  options.resumes = recovery.identity.has_value();
  options.founding_level = record.feature_level;
  options.raft.group = io_.group();
  options.raft.node = options_.node;
  options.raft.replica = enrollment_->identity().replica;
  options.raft.seed = io_.entropy();
  options.activity = sink_.key_activity();
  options.long_scripts = sink_.long_scripts();
  replica_ =
      Replica::start(io_, log_, std::move(recovery), std::move(snapshot), record, options,
                     {.published =
                          [this](const Payload& channel, const Payload& message) {
                            publish({channel, message});
                          },
                      .shard_published =
                          [this](const Payload& channel, const Payload& message) {
                            publish({channel, message, true});
                          },
                      .skipped_entries = [this] { sink_.on_gap(Gap::commands_and_messages); }},
                     tiering_);
  replica_->observe_by(sink_.observer());
  replica_->set_replicas_of_node(replicas_of_node_);
  replica_->set_parameters(parameters_);
  divergence_.set_replica(enrollment_->identity().replica);
  member_changes_.emplace(
      io_, *members_, *replica_,
      MemberChanges::Options{options_.node, cluster(), options_.peer_address,
                             options_.default_peer_address, options_.replica.request_timeout,
                             in_proportion(member_change_patience, election_timeout()),
                             [this](NodeId node) { return is_ready_to_leave(node); }});
  for (auto& [node, peer] : peers_) {
    if (peer.heard && same_cluster(node)) replica_->on_hello(peer.hello, admits(peer));
  }
  ask_early_requests();
}

void Group::publish(const state::Published& message) {
  if (diverted_) {
    const state::StateData& data = replica_->state().data();
    if (data.shard != nullptr) {
      diverted_(message, data.applied, data.shard->messages_followed);
    } else {
      diverted_(message, data.applied, {});
    }
  } else if (message.sharded) {
    sink_.on_shard_published(message.channel, message.message);
  } else {
    sink_.on_published(message.channel, message.message);
  }
}

void Group::apply_known_commits() {
  if (replica_) replica_->recall_commit(history_->known_commit(replica_->raft()));
}

// What the directory held may not be durable yet, when the process before was killed: until it is,
// this replica says nothing that depends on it.
bool Group::awake() const {
  return replica_ && log_.recovered_is_durable() && !history_->went_back();
}

void Group::set_parameters(const NodeParameters& parameters) {
  if (parameters.feature_level_max != parameters_.feature_level_max) say_hello_soon();
  parameters_ = parameters;
  if (replica_) replica_->set_parameters(parameters_);
}

void Group::set_keys(const std::shared_ptr<const store::Keyring>& keys) {
  options_.log.keys = keys;
  log_.set_keys(options_.log.keys);
  if (replica_) replica_->snapshotter().renewal().keys_changed();
  io_.want_turn();
}

// A snapshot that is arriving may be from before the leader's erasure.
int64_t Group::erased_ms() const {
  return awake() && !replica_->snapshotter().files().receiving() ? erasure_.done_ms() : 0;
}

// Requests ----------------------------------------------------------------------------------------

Ticket Group::refuse(Ticket ticket, std::string_view error) {
  refused_.emplace_back(ticket, reply_error(error));
  io_.want_turn();
  return ticket;
}

std::string Group::refusal() const {
  if (is_witness()) return std::string(witness_error);
  if (has_diverged()) return "CLUSTERDOWN not executed: " + divergence_.refusal();
  if (doubts_data()) return "CLUSTERDOWN not executed: " + divergence_.dispute();
  if (claims_.cluster()) return "CLUSTERDOWN not executed: " + claims_.reason();
  return removed_ ? std::string(refusal_of_removed) : std::string();
}

std::string Group::refusal_in_doubt(const std::string& outcome) const {
  if (!replica_ || !members_->is_in_doubt() || peers_.empty()) return {};
  return "LOADING " + outcome +
         ": this node has just started, and is asking whether it is still a member";
}

// The timeouts of a turn's requests count from the first: the clocks cost a twentieth of a GET.
Now Group::time_of_requests() {
  if (!first_request_at_) first_request_at_ = io_.now();
  return *first_request_at_;
}

void Group::submit(const GroupRequest& request) {
  using enum GroupRequest::Way;
  const auto& [ticket, way, command, db, args, caller, connection] = request;
  if (!serves_clients()) {
    refuse(ticket, refusal());
  } else if (!replica_) {
    early_.submit(ticket, *command, db, args, way, io_.now());
  } else if (way == log && replica_->needs_lost_value(*command, db, args)) {
    refuse(ticket, damaged_value_error);
  } else if (way == log) {
    replica_->write(ticket, *command, db, args, time_of_requests(), caller);
  } else if (way == stale_read && members_->is_in_doubt() && !peers_.empty()) {
    refuse(ticket, refusal_in_doubt("not executed"));
  } else {
    replica_->read(ticket, *command, db, args, way == stale_read, time_of_requests(), caller,
                   connection);
  }
}

Ticket Group::write(const state::CommandDefinition& definition, uint8_t db,
                    std::span<const std::string_view> args, state::Caller caller) {
  const Ticket ticket = tickets_.take();
  submit({ticket, GroupRequest::Way::log, &definition, db, args, caller});
  return ticket;
}

Ticket Group::read(const state::CommandDefinition& definition, uint8_t db,
                   std::span<const std::string_view> args, bool stale, state::Caller caller,
                   uint64_t connection) {
  const Ticket ticket = tickets_.take();
  submit({ticket, GroupRequest::way_of_read(stale), &definition, db, args, caller, connection});
  return ticket;
}

// Their time begins anew: what they waited for so far was not a majority.
void Group::ask_early_requests() {
  for (const EarlyRequest& early : early_.take()) {
    const std::vector<std::string_view> args(early.args.begin(), early.args.end());
    if (early.way == EarlyRequest::Way::log) {
      replica_->write(early.ticket, *early.definition, early.db, args, io_.now());
    } else {
      const bool stale = early.way == EarlyRequest::Way::stale_read;
      replica_->read(early.ticket, *early.definition, early.db, args, stale, io_.now());
    }
  }
}

void Group::cancel(Ticket ticket) { replica_ ? replica_->cancel(ticket) : early_.cancel(ticket); }

bool Group::unblock(Ticket ticket) { return replica_ && replica_->unblock(ticket); }

std::optional<Recalled> Group::recall(Ticket ticket) {
  return replica_ ? replica_->recall(ticket) : std::nullopt;
}

std::optional<uint64_t> Group::estimate_reply(const GroupRequest& read,
                                              uint64_t written_bytes) const {
  if (!replica_) return std::nullopt;
  return estimate_pipelined_reply(replica_->state(), *read.command, read.db, read.args,
                                  written_bytes);
}

std::optional<Ticket> Group::save() {
  if (!replica_) return {};
  if (has_diverged()) return refuse(refusal());
  if (!disks_.recovery_refusal().empty()) return refuse(disks_.recovery_refusal());
  const Ticket ticket = tickets_.take();
  replica_->save(ticket);
  return ticket;
}

uint64_t Group::pending_bytes() const {
  return replica_ ? replica_->pending_bytes() : early_.pending_bytes();
}

Ticket Group::change_members(const MemberChange& change) {
  if (removed_) return refuse(refusal_of_removed);
  if (!replica_) return 0;
  const Ticket ticket = tickets_.take();
  member_changes_->ask(ticket, change);
  return ticket;
}

bool Group::transfer_leadership(NodeId to) {
  if (!replica_ || replica_->raft().role() != raft::Role::leader) return false;
  const raft::Membership& members = replica_->raft().membership();
  if (to && (is_drained(to) || to == members.witness() || members.find(to) == nullptr))
    return false;
  replica_->transfer_leadership(to ? to : successor());
  return true;
}

// Turns -------------------------------------------------------------------------------------------

void Group::run_replica(uint16_t level_limit) {
  if (closing_) {
    log_.flush(now());
    return early_.give_up();
  }
  if (replica_ && replica_->was_busy()) extend_for_own_work();
  if (enrollment_->is_empty() && !claims_.cluster() && now().monotonic >= found_from_)
    enrollment_->try_bootstrap(allowed_level(level_limit, parameters_.feature_level_max));
  if (!replica_) early_.tick(now());
  if (replica_ && disks_.check_own_disk(*replica_)) say_hello_soon();
  if (!awake()) {
    log_.flush(now());
    if (replica_) replica_->await_recovery(disks_.recovery_refusal());
    return;
  }
  if (disks_.check_majority(*replica_, size_.may_change)) {
    const auto drained = [this](NodeId node) { return is_drained(node); };
    if (const NodeId heir = disks_.successor_with_space(*replica_, drained))
      transfer_leadership(heir);
  }
  stop_if_of_wrong_kind();
  member_changes_->end_turn();
  replica_->levels().limit_to(level_limit);
  replica_->end_turn();
  erasure_.turn(*replica_, now().monotonic);
  if (replica_->needs_new_copy()) history_->give_up("no peer has the values that are damaged here");
  if (!replica_->state_checks().idle() || has_diverged()) compare_replicas();
}

void Group::compare_replicas() {
  const Instant now = io_.now().monotonic;
  for (const StateDigest& digest : replica_->state_checks().work(now)) {
    divergence_.on_own_digest(digest);
    replica_->backup_log().on_digest(digest);
  }
  if (divergence_.refusal().empty()) return;
  COTERIE_COVERAGE_MARK("node: its replica has diverged");
  replica_->snapshotter().distrust_state();
  if (now < hand_over_at_ || !transfer_leadership(NodeId(0))) return;
  hand_over_at_ = now + hand_over_interval;
  io_.want_turn();
}

// What the peers have said meanwhile is still unread.
void Group::extend_for_own_work() {
  const Duration time = awake() ? replica_->extend_for_own_work() : Duration();
  if (time.ns == 0) return;
  const Instant now = io_.now().monotonic;
  for (auto& [node, peer] : peers_) peer.heard_at = std::min(peer.heard_at + time, now);
}

void Group::talk_to_peers() {
  if (closing_) return;
  const Instant now = io_.now().monotonic;
  follow_members();
  members_->end_turn(now);
  if (removed_) on_removed();
  if (replica_) history_->end_turn(replica_->raft(), now);
  if (history_->take_news()) say_hello_soon();
  if (now >= hello_at_ && introduces_itself()) say_hello_to_all();
}

Group::Answers Group::take_answers() {
  auto answers = early_.take_answers();
  if (replica_) {
    auto more = replica_->take_answers();
    if (answers.empty()) answers.swap(more);
    answers.insert(answers.end(), std::make_move_iterator(more.begin()),
                   std::make_move_iterator(more.end()));
    member_changes_->take_answers(answers);
  }
  if (has_diverged()) {
    // These were asked before the divergence was known, and answered from the wrong data.
    for (auto& [ticket, reply] : answers) reply = Response::unknown(": " + divergence_.refusal());
  }
  for (auto& refusal : std::exchange(refused_, {})) answers.push_back(std::move(refusal));
  return answers;
}

void Group::finish_turn() {
  first_request_at_.reset();  // only now, since an answer may lead to a request
  if (closing_) {
    wakes_at_ = now().monotonic + shut_down_interval;
    return;
  }
  // Before the next turn's messages and clients see the clock.
  if (replica_ && replica_->was_busy()) extend_for_own_work();
  if (shut_down_done_ && has_checked_files() && may_close(now().monotonic >= shut_down_by_)) {
    closing_ = true;
    if (replica_) replica_->snapshotter().retire();
    log_.close(std::exchange(shut_down_done_, nullptr));
  }
  Instant next = replica_ ? history_->next_deadline() : early_.next_deadline();
  if (introduces_itself())
    next = std::min(next, hello_at_);  // otherwise the Hello waits for the disk
  if (awake()) {
    next = std::min({next, replica_->next_deadline(), replica_->state_checks().next_deadline(),
                     erasure_.next_deadline()});
    if (!member_changes_->idle()) next = std::min(next, member_changes_->next_deadline());
  }
  wakes_at_ = shut_down_done_ ? std::min(next, now().monotonic + shut_down_interval) : next;
}

// The shutdown ------------------------------------------------------------------------------------

void Group::shut_down(std::function<void()> done) {
  shut_down_done_ = [this, tell = std::move(done)] {
    has_ended_ = true;
    tell();
  };
  shut_down_by_ = io_.now().monotonic + in_proportion(shut_down_time, election_timeout());
  if (has_successor()) transfer_leadership(NodeId(0));
  if (!replica_) early_.give_up();
  history_->save_now();
  io_.want_turn();
}

bool Group::has_checked_files() {
  return hurried_ || removed_ || !awake() ||
         replica_->snapshotter().is_ready_to_stop(now().monotonic);
}

void Group::hurry() {
  hurried_ = true;
  shut_down_by_ = io_.now().monotonic;
  io_.want_turn();
}

bool Group::has_successor() const {
  if (!replica_ || removed_) return false;
  return size_.may_change ? replica_->raft().membership().voters() > 1 : options_.named.size() > 1;
}

bool Group::may_close(bool late) {
  if (late) return true;
  if (!members_->saved()) return false;
  if (!replica_) return true;
  const bool leads = has_successor() && replica_->raft().role() == raft::Role::leader;
  return !leads && member_changes_->idle() && replica_->idle() && history_->saved();
}

}  // namespace coterie::node
