// See replica.h. Inputs are given to Raft as they arrive. replica_turn.cc explains the order of what
// happens when the turn ends.
#include "coterie/server/node/replica/replica.h"

#include <algorithm>
#include <set>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/node/replica/successor_vote.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/user_changes.h"
namespace coterie::node {

namespace {
constexpr Duration pacing_interval = milliseconds(8);
constexpr Duration sync_time_max = seconds(2);
// Without entries to apply, large structures that were dropped are freed so often, a part of them.
constexpr Duration reclaim_interval = milliseconds(1);
constexpr Duration overdue_interval = milliseconds(1);
// Of this node's writes given to the leader, or on a follower waiting for the link to it. More
// would only wait there, and could fill what the link may hold.
constexpr uint64_t writes_given_bytes_max = 4u << 20;
// After so much work the remaining entries wait for the next turn: replies leave in between, and
// ReplicaOptions::busy_limit bounds one entry, not a backlog of them.
constexpr Duration apply_time_a_turn = seconds(1);
constexpr Duration full_link_look = milliseconds(5);

int64_t newest_stamp(const raft::Raft& raft, const state::State& state) {
  const Entry* last = raft.entry_at(raft.last_index());
  return std::max(state.now_ms(), last == nullptr ? 0 : last->stamp_ms);
}
}  // namespace

raft::Options default_raft_options() {
  raft::Options options;
  options.pacing_interval = pacing_interval;
  options.sync_time_max = sync_time_max;
  return options;
}

std::unique_ptr<Replica> Replica::start(world::World& world, store::Log& log,
                                        store::Recovery&& recovery,
                                        std::optional<LoadedSnapshot>&& snapshot,
                                        const BootstrapRecord& bootstrap,
                                        const ReplicaOptions& options, Callbacks callbacks) {
  COTERIE_ASSERT(recovery.snapshot.has_value() == snapshot.has_value());
  raft::Recovered recovered;
  recovered.hard_state = recovery.hard_state;
  recovered.snapshot.membership = bootstrap.membership;
  recovered.entries = std::move(recovery.entries);
  state::State state;
  if (snapshot) {
    state = std::move(snapshot->state);
    recovered.snapshot = std::move(snapshot->point);
  }
  if (!raft::agrees(recovered.snapshot, recovered.entries)) {
    // It came from a leader, and the node went down before the log was dropped.
    COTERIE_COVERAGE_MARK("replica: the log is dropped for the snapshot");
    recovered.entries.clear();
    log.reset(recovered.snapshot.index.next());
  }
  return std::unique_ptr<Replica>(new Replica(world, log, std::move(recovered), std::move(state),
                                              recovery.snapshot, options, std::move(callbacks)));
}

Replica::Replica(world::World& world, store::Log& log, raft::Recovered&& recovered,
                 state::State&& state, std::optional<store::SnapshotFile> snapshot,
                 const ReplicaOptions& options, Callbacks callbacks)
    : world_(world),
      log_(log),
      options_(options),
      callbacks_(std::move(callbacks)),
      raft_(options.raft, raft::Recovered(recovered), world.now()),
      state_(std::move(state)),
      applied_membership_(std::move(recovered.snapshot.membership)),
      session_({.node = options.raft.node,
                .replica = options.raft.replica,
                .nonce = world.entropy() >> 1,
                .request_timeout = options.request_timeout,
                .resend_interval = in_proportion(SessionOptions().resend_interval,
                                                 options.raft.election_timeout_min)}),
      reads_(options.request_timeout, options.raft.seed,
             in_proportion(Reads::usual_round_patience, options.raft.election_timeout_min)),
      snapshots_(
          world.disk(), std::move(snapshot), options.snapshot_bytes_max,
          {.made = [this](const raft::SnapshotPoint& point,
                          const Result<void>& written) { on_snapshot_made(point, written); },
           .received =
               [this](const raft::SnapshotPoint& point, std::optional<state::State> received) {
                 on_snapshot_received(point, std::move(received));
               },
           .data = [this](raft::SnapshotData data) { step(std::move(data)); },
           .note = [this](world::LogLevel level,
                          std::string text) { callbacks_.note(level, text); },
           .keys = [this] { return log_.keys(); }},
          options.codec),
      log_time_(options.raft.node) {
  key_reports_.follow(state_);
  for (auto entry = recovered.entries.rbegin();
       entry != recovered.entries.rend() && entry->index > state_.applied() && !users_changed_at_;
       ++entry) {
    if (state::changes_users(*entry)) users_changed_at_ = entry->index;
  }
  for (const Entry& entry : recovered.entries) {
    if (entry.index <= state_.applied()) backup_readers_.committed(entry);
  }
  if (log_.keys() != nullptr) reencryption_.emplace(world_, log_, snapshots_);
}

void Replica::step(raft::Input&& input) { raft_.step(std::move(input), world_.now(), effects_); }

void Replica::write(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                    std::span<const std::string_view> args, Now now, state::Caller caller) {
  if (definition.kind == state::CommandClass::read &&
      keeps_read_out_of_log(ticket, definition, db, args, now, caller))
    return;
  session_.submit(ticket, definition, db, args, now, caller);
}

void Replica::read(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                   std::span<const std::string_view> args, bool stale, Now now,
                   state::Caller caller) {
  reads_.submit(ticket, definition, db, args, stale, now, caller);
}

void Replica::cancel(Ticket ticket) {
  if (!saves_.cancel(ticket) && !reads_.cancel(ticket) && !copies_.cancel(ticket))
    session_.cancel(ticket, world_.now());
}

bool Replica::unblock(Ticket ticket) {
  world_.want_turn();
  return copies_.unblock(ticket) || session_.unblock(ticket, world_.now());
}

void Replica::save(Ticket ticket) {
  world_.want_turn();
  saves_.submit(ticket, state_.applied());
}

SaveStatus Replica::save_status() const {
  return saves_.status(state_.revision(), snapshots_.making(), world_.now());
}

void Replica::on_message(NodeId, raft::Message&& message) {
  if (std::holds_alternative<raft::SnapshotChunk>(message.body)) {
    return on_chunk(std::move(message));
  }
  const Now now = world_.now();
  if (leases_.holds_back(message, now.monotonic)) return;
  if (std::holds_alternative<raft::Heartbeat>(message.body) ||
      std::holds_alternative<raft::ReadIndexRequest>(message.body))
    ++read_messages_;
  if (const auto* reply = std::get_if<raft::ReadIndexReply>(&message.body))
    leader_clock_.heard(message.term, reply->log_time_ms, now.monotonic);
  raft_.step(raft::ReceivedMessage{std::move(message)}, now, effects_);
}

void Replica::on_forward(NodeId from, Forward&& forward) {
  forwards_.emplace_back(from, std::move(forward));
}

void Replica::on_refused(const ForwardRefused& refused) {
  session_.refused(refused.session, refused.expected, refused.pass);
}

void Replica::on_hello(const Hello& hello, bool admitted) {
  const bool newly_outdated = levels_.heard(hello.node, hello.feature_level);
  levels_.hold(hello.node, hello.feature_level_max);
  copies_.on_hello(hello);
  long_work_.on_hello(hello);
  ceiling_.heard(hello.node, hello.memory_ceiling);
  if (hello.feature_level < state_.feature_level()) {
    COTERIE_COVERAGE_MARK("replica: a peer does not know this cluster's feature level");
    if (newly_outdated) {
      callbacks_.note(world::LogLevel::error,
                      "node " + std::to_string(hello.node.value) +
                          " runs an older version that cannot read this cluster's log any more: "
                          "upgrade it to this node's version");
    }
    return;
  }
  log_time_.heard(hello.node, hello.wall, world_.now());
  if (admitted) step(raft::PeerReplica{hello.node, hello.replica});
}

void Replica::forget(NodeId peer) {
  levels_.forget(peer);
  copies_.on_peer_down(peer);
  long_work_.forget(peer);
  ceiling_.forget(peer);
  log_time_.forget(peer);
}

raft::ChangeVerdict Replica::change_membership(const raft::MembershipChange& change) {
  return raft_.change_membership(change, world_.now(), effects_);
}

void Replica::on_link(NodeId peer, world::LinkChange change) {
  if (change == world::LinkChange::outgoing_up) {
    step(raft::PeerUp{peer});
  } else if (change == world::LinkChange::incoming_down) {
    step(raft::PeerDown{peer});
    copies_.on_peer_down(peer);
  }
  if (peer == last_leader_) {
    session_.send_again();
    reads_.ask_again();
  }
}

void Replica::on_durable(uint64_t number) {
  step(raft::Durable{number});
  if (term_write_) excuse_slow_election(number);
}

void Replica::transfer_leadership(NodeId to) { step(raft::TransferLeadership{to}); }

// True when this node leads and has applied its first entry: then its state has seen all that
// earlier leaders have put into the log, and what this one has put there since is known to the
// proposal queue.
bool Replica::proposing() const { return leads_ && state_.applied_term() == raft_.term(); }

// Notices changes of leader: what is under way is sent to the new one.
void Replica::lead_or_follow() {
  const bool leads = raft_.role() == raft::Role::leader;
  if (leads != leads_ || raft_.term() != last_term_) {
    proposals_.reset();
    group_commit_ = {};
    evictor_.reset();
    ceiling_.reset();
    if (leads) {
      newest_stamp_ms_ = newest_stamp(raft_, state_);
      levels_.begin_to_lead();
      log_time_.lead(newest_stamp_ms_, raft_.membership().majority(), world_.now());
    }
  }
  leads_ = leads;
  if (raft_.leader() != last_leader_ || raft_.term() != last_term_) {
    session_.send_again();
    reads_.ask_again();
  }
  last_leader_ = raft_.leader();
  last_term_ = raft_.term();
}

void Replica::give_writes_to_leader() {
  link_is_full_ = false;
  if (!sends_own_writes()) return;
  uint64_t given = leads_ ? 0 : world_.network().queued_bytes(last_leader_);
  while (given < writes_given_bytes_max) {
    const Payload blocks = session_.flush(world_.now());
    if (blocks.empty()) return;
    given += blocks.size();
    Forward forward{options_.raft.group, session_.pass(), blocks};
    if (leads_) {
      forwards_.emplace_back(options_.raft.node, std::move(forward));
    } else {
      world_.network().send(last_leader_, encode_frame(NodeMessage{std::move(forward)}));
    }
  }
  link_is_full_ = !leads_;
  if (link_is_full_) COTERIE_COVERAGE_MARK("replica: writes wait for the link to the leader");
}

void Replica::gather_writes() {
  if (reads_.has_pipelined()) reads_.end_pipelined_with_request(session_, world_.now());
  fit_into_room(session_, majority_room_);
  give_writes_to_leader();
  if (leads_ && !proposing()) return;  // what has come waits until this leader is ready
  std::vector<ForwardRefused> refusals;
  for (auto& [from, forward] : std::exchange(forwards_, {})) {
    const bool own = from == options_.raft.node;
    refusals.clear();
    if (!leads_) {
      refusals.push_back({forward.group, forward.pass, SessionId(0), 0});
    } else if (auto taken = proposals_.take(from, own, forward, state_, refusals); !taken) {
      callbacks_.note(world::LogLevel::warning,
                      "malformed commands from node " + std::to_string(from.value));
    }
    for (const ForwardRefused& refusal : refusals) {
      if (options_.remote_sessions != nullptr) {
        options_.remote_sessions->refused(from, refusal);
      } else if (own) {
        session_.refused(refusal.session, refusal.expected, refusal.pass);
      } else {
        world_.network().send(from, encode_frame(NodeMessage{refusal}));
      }
    }
  }
}

void Replica::propose(EntryKind kind, PayloadBuilder& body) {
  newest_stamp_ms_ = std::max(newest_stamp_ms_, log_time_.stamp_ms(world_.now()));
  const Entry header{.group = options_.raft.group,
                     .kind = kind,
                     .feature_level = levels_.of_proposals(),
                     .term = raft_.term(),
                     .index = raft_.last_index().next(),
                     .stamp_ms = newest_stamp_ms_,
                     .bytes = {}};
  step(raft::Propose{seal_entry(header, body)});
}

Copies::Committed Replica::last_applied() const {
  // While members change, either of the two may have committed it.
  return {state_.applied(),
          std::min(applied_membership_.majority(), raft_.membership().majority())};
}

// A new level begins with an entry of its own kind, which versions without feature levels refuse.
// REQUIRES: proposing()
void Replica::raise_feature_level() {
  if (!levels_.raise()) return;
  COTERIE_COVERAGE_MARK("replica: the feature level is raised");
  callbacks_.note(world::LogLevel::info,
                  "all members know feature level " + std::to_string(levels_.of_proposals()) +
                      ": the log goes on at it, and older versions cannot join any more");
  PayloadBuilder body;
  reserve_entry_header(body);
  propose(EntryKind::level_raised, body);
}

void Replica::propose_memory_ceiling() {
  if (levels_.of_proposals() < state::feature_level_of_memory_limits) return;
  const auto ceiling = ceiling_.due(raft_, state_);
  if (!ceiling) return;
  PayloadBuilder body;
  reserve_entry_header(body);
  ceiling_.propose(*ceiling, raft_.last_index().next(), body);
  propose(EntryKind::commands, body);
}

void Replica::propose_eviction() {
  if (!evictor_.due(state_)) return;
  PayloadBuilder body;
  reserve_entry_header(body);
  evictor_.decide(state_, raft_.last_index().next(), body);
  propose(EntryKind::commands, body);
}

// REQUIRES: proposing()
Instant Replica::batch_closes_at() const {
  if (proposals_.empty() || evictor_.holds_writes(state_) || catch_up_.room_bytes() == 0)
    return Instant::never();
  // Keepalives alone would use it up within a day.
  if (majority_room_.is_last() && proposals_.requests() == 0) return Instant::never();
  return group_commit_.closes_at(proposals_.requests(), proposals_.bytes());
}

// REQUIRES: proposing()
void Replica::propose_batches(Now now) {
  raise_feature_level();
  propose_revision_skip();
  if (ceiling_.may_be_due(raft_)) propose_memory_ceiling();
  propose_eviction();
  if (now.monotonic < batch_closes_at()) return;
  const uint64_t requests = proposals_.requests();
  while (!proposals_.empty() && catch_up_.room_bytes() > 0) {
    const uint64_t bytes_max = std::min(options_.entry_bytes, catch_up_.room_bytes());
    PayloadBuilder body(entry_header_bytes + std::min(proposals_.bytes(), bytes_max) + 64);
    reserve_entry_header(body);
    std::set<NodeId> from;
    proposals_.fill(body, bytes_max, raft_.last_index().next(), from);
    catch_up_.proposed(body.size());
    propose(EntryKind::commands, body);
    if (options_.remote_sessions != nullptr) continue;  // no follower waits for replies of its own
    for (NodeId node : from) {
      if (node != options_.raft.node) step(raft::EagerCommit{node, raft_.last_index()});
    }
  }
  group_commit_.closed(raft_.last_index(), requests - proposals_.requests(), now.monotonic);
}

// A client waits until that node has what is committed: in WAIT, in BLPOP or as a subscriber.
void Replica::notify_follower(NodeId node) {
  const auto peer = raft_.progress().find(node);
  if (peer == raft_.progress().end()) return;
  step(raft::EagerCommit{node, raft_.commit()});
  if (peer->second.paced_until != Instant::never()) world_.want_turn();
}

void Replica::notify_followers() {
  for (const auto& [node, peer] : raft_.progress()) notify_follower(node);
}

void Replica::apply_committed() {
  uint64_t bytes = 0;
  bool any = false;
  const Duration enough_work = world_.long_work() + apply_time_a_turn;
  while (!to_apply_.empty() && bytes < options_.apply_bytes_a_turn &&
         world_.long_work() < enough_work) {
    const Entry entry = std::move(to_apply_.front());
    to_apply_.pop_front();
    bytes += entry.bytes.size();
    apply(entry);
    if (options_.after_apply) options_.after_apply(entry);
    any = true;
  }
  if (any) return session_.advanced(state_, world_.now());
  if (state::reclaim_backlog() == 0) return;
  COTERIE_COVERAGE_MARK("replica: something freed while idle");
  state::reclaim_some();
}

void Replica::apply(const Entry& entry) {
  applied_.clear();
  if (options_.remote_sessions == nullptr) applied_.replies_of = session_.id();
  if (state::Observer* observer = state_.observer()) observer->own_session = session_.id();
  key_reports_.before_apply();
  const Revision revision_before = state_.revision();
  const int64_t before_ms = state_.now_ms();
  Applying* applying = options_.applying;
  if (applying != nullptr) {
    applying->command = 0;
    const uint64_t group = options_.remote_sessions == nullptr ? 0 : options_.raft.group.value;
    applying->index = entry.index.value | (group << Applying::index_bits);
    applied_.current_command = &applying->command;
  }
  state_.apply(entry, applied_, serving_pipelined_reads());
  if (applying != nullptr) applying->index = 0;
  state_checks_.applied(state_, before_ms);
  backup_readers_.committed(entry);
  if (options_.remote_sessions == nullptr) key_reports_.after_apply(session_);
  const uint64_t revisions = state_.revision().value - revision_before.value;
  if (state::is_revision_skip(entry)) {
    saves_.skipped(revisions);
  } else if (revisions > entry.bytes.size() && state_.data().shard != nullptr) {
    saves_.skipped(revisions - 1);  // a transaction has brought the revision of another group
  }
  if (entry.kind == EntryKind::commands && entry.term == raft_.term()) cold_ = false;
  if (entry.kind == EntryKind::membership) {
    if (auto membership = from_wire<raft::Membership>(entry.body()))
      applied_membership_ = *membership;
    if (!applied_membership_.context.empty())
      log_time_.set_majority(applied_membership_.majority());
  }
  if (options_.remote_sessions != nullptr)
    return options_.remote_sessions->applied(state_, applied_);
  const Now now = world_.now();
  for (const state::SessionReply& reply : applied_.replies) session_.replied(reply, now);
  for (SessionId closed : applied_.closed) session_.closed(closed);
  for (const state::SessionOpened& opened : applied_.opened) session_.opened(opened);
  for (NodeId node : applied_.unblocked) notify_follower(node);
  if (applied_.users_changed) users_changed_at_ = std::max(users_changed_at_, entry.index);
  if (!applied_.published.empty() || applied_.users_changed) notify_followers();
  if (COTERIE_MUTANT("messages-in-reverse")) std::ranges::reverse(applied_.published);
  for (const state::Published& published : applied_.published) {
    (published.sharded ? callbacks_.shard_published : callbacks_.published)(published.channel,
                                                                            published.message);
  }
}

std::vector<std::pair<Ticket, Reply>> Replica::take_answers() {
  auto answers = session_.take_answers();
  auto reads = reads_.take_answers();
  if (answers.empty()) answers.swap(reads);
  answers.insert(answers.end(), std::make_move_iterator(reads.begin()),
                 std::make_move_iterator(reads.end()));
  for (auto& answer : copies_.take_answers()) answers.push_back(std::move(answer));
  for (auto& saved : saves_.take_answers()) answers.push_back(std::move(saved));
  for (auto& piece : backup_readers_.take_answers()) answers.push_back(std::move(piece));
  return answers;
}

Instant Replica::next_deadline() const {
  Instant next = std::min({raft_.next_deadline(), reads_.next_deadline(), probe_at_,
                           copies_.next_deadline(), session_.next_deadline(sends_own_writes())});
  next = std::min({next, snapshot_step_at_, leases_.next_deadline()});
  if (!backup_readers_.idle()) next = std::min(next, backup_readers_.next_deadline());
  if (reencryption_) next = std::min(next, reencryption_->next_deadline());
  if (link_is_full_) next = std::min(next, world_.now().monotonic + full_link_look);
  if (state::reclaim_backlog() > 0)
    next = std::min(next, world_.now().monotonic + reclaim_interval);
  if (proposing() && !successor_needs_own_vote(raft_)) {
    next = std::min(next, batch_closes_at());
    if (majority_room_.is_last()) return next;
    next = std::min(next, housekeeping_at_);
    const int64_t due_ms = state_.next_deadline_ms();
    if (due_ms != INT64_MAX && due_ms > newest_stamp_ms_) {
      const Now now = world_.now();
      // Log time follows the monotonic clock within 1 %; an early look costs a turn and no more.
      const int64_t away_ms = std::clamp<int64_t>(due_ms - log_time_.reading_ms(now), 1, 1'000);
      next = std::min(next, now.monotonic + milliseconds(away_ms));
    }
    if (overdue()) next = std::min(next, world_.now().monotonic + overdue_interval);
  }
  return next;
}

}  // namespace coterie::node
