// See replica.h. Inputs are given to Raft as they arrive. replica_turn.cc explains the order of what
// happens when the turn ends.
#include "coterie/server/node/replica/replica.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/replica/witness.h"
#include "coterie/server/node/tiering/tiering.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/keyspace/write_watcher.h"
namespace coterie::node {

namespace {
constexpr Duration pacing_interval = milliseconds(8);
constexpr Duration sync_time_max = seconds(2);
// Without entries to apply, large structures that were dropped are freed so often, a part of them.
constexpr Duration reclaim_interval = milliseconds(1);
// Of this node's writes given to the leader, or on a follower waiting for the link to it. More
// would only wait there, and could fill what the link may hold.
constexpr uint64_t writes_given_bytes_max = 4u << 20;
// After so much work the remaining entries wait for the next turn: replies leave in between, and
// ReplicaOptions::busy_limit bounds one entry, not a backlog of them.
constexpr Duration apply_time_a_turn = seconds(1);
constexpr Duration full_link_look = milliseconds(5), waiting_entries_look = milliseconds(5);

// Tells the node what indexes may make of an older entry, which nothing limits (docs/decisions/0093-search.md).
class IndexGrowth final : public state::WriteWatcher {
 public:
  explicit IndexGrowth(const ReplicaCore& core) : core_(core) {}

  void before_indexing(const state::Record& record) override {
    constexpr uint64_t index_bytes_a_byte = 20;
    if (core_.options.applying == nullptr || core_.options.applying->index == 0 ||
        !core_.options.on_applying || core_.state.has(Feature::charged_indexing))
      return;
    bytes_ += state::Keyspace::record_bytes(record) * index_bytes_a_byte;
    core_.options.on_applying(core_.options.applying->index, bytes_);
  }

 private:
  const ReplicaCore& core_;
  uint64_t bytes_ = 0;
};
}  // namespace

raft::Options default_raft_options() {
  raft::Options options;
  options.pacing_interval = pacing_interval;
  options.sync_time_max = sync_time_max;
  return options;
}

std::unique_ptr<Replica> Replica::start(GroupIo& io, store::Log& log, store::Recovery&& recovery,
                                        std::optional<LoadedSnapshot>&& snapshot,
                                        const BootstrapRecord& bootstrap,
                                        const ReplicaOptions& options, Callbacks callbacks,
                                        std::shared_ptr<Tiering> tiering) {
  if (tiering == nullptr) tiering = make_tiering(io, log, options);
  COTERIE_ASSERT(recovery.snapshot.has_value() == snapshot.has_value());
  raft::Recovered recovered;
  recovered.hard_state = recovery.hard_state;
  recovered.snapshot.membership = bootstrap.membership;
  recovered.entries = std::move(recovery.entries);
  recovered.unloaded_terms = std::move(recovery.outline.terms);
  recovered.unloaded_memberships = std::move(recovery.outline.memberships);
  state::State state;
  if (snapshot) {
    state = std::move(snapshot->state);
    recovered.snapshot = std::move(snapshot->point);
  }
  if (recovered.unloaded_terms.empty() && !raft::agrees(recovered.snapshot, recovered.entries)) {
    // It came from a leader, and the node went down before the log was dropped.
    COTERIE_COVERAGE_MARK("replica: the log is dropped for the snapshot");
    recovered.entries.clear();
    log.reset(recovered.snapshot.index.next());
  }
  std::unique_ptr<Replica> replica(new Replica(io, log, std::move(recovered), std::move(state),
                                               recovery.snapshot, options, std::move(callbacks),
                                               std::move(tiering)));
  if (!options.raft.witness && recovery.outline.last_sought > replica->state().applied())
    replica->users_changed_at_ = recovery.outline.last_sought;
  return replica;
}

Replica::Replica(GroupIo& io, store::Log& log, raft::Recovered&& recovered, state::State&& state,
                 std::optional<store::SnapshotFile> snapshot, const ReplicaOptions& options,
                 Callbacks callbacks, std::shared_ptr<Tiering> tiering)
    : core_{io,
            log,
            options,
            std::move(tiering),
            raft::Raft(options.raft, raft::Recovered(recovered), io.now()),
            std::move(state),
            std::move(recovered.snapshot.membership)},
      callbacks_(std::move(callbacks)),
      session_({.node = options.raft.node,
                .replica = options.raft.replica,
                .nonce = io.entropy() >> 1,
                .request_timeout = options.request_timeout,
                .resend_interval = in_proportion(SessionOptions().resend_interval,
                                                 options.raft.election_timeout_min)}),
      reads_(options.request_timeout, options.raft.seed,
             in_proportion(Reads::usual_round_patience, options.raft.election_timeout_min)),
      snapshotter_(
          core_, std::move(snapshot), catch_up_, backup_log_,
          {[this] { on_state_replaced(); }, [this](Instant now) { session_.keep_alive(now); }}) {
  core_.tiering->replay().set_last(core_.raft.last_index());
  key_reports_.follow(core_.state);
  reads_.note_scripts_in(options.long_scripts);
  if (options.reply_pace != nullptr) reads_.share_pace(*options.reply_pace, options.raft.group);
  ceiling().heard_tiering(options.raft.node, options.tiering.on);
}

void Replica::write(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                    std::span<const std::string_view> args, Now now, state::Caller caller) {
  if (definition.kind == state::CommandClass::read) {
    if (keeps_read_out_of_log(ticket, definition, db, args, now, caller)) return;
    logs_reads_ = true;
  }
  session_.submit(ticket, definition, db, args, now, caller);
}

void Replica::read(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                   std::span<const std::string_view> args, bool stale, Now now,
                   state::Caller caller, uint64_t connection) {
  reads_.submit(ticket, definition, db, args, stale, now, caller, connection);
}

void Replica::cancel(Ticket ticket) {
  if (!snapshotter_.saves().cancel(ticket) && !reads_.cancel(ticket))
    session_.cancel(ticket, core_.io.now());
}

bool Replica::unblock(Ticket ticket) {
  core_.io.want_turn();
  return session_.unblock(ticket, core_.io.now());
}

void Replica::save(Ticket ticket) {
  core_.io.want_turn();
  snapshotter_.saves().submit(ticket, core_.state.applied());
}

SaveStatus Replica::save_status() const {
  return snapshotter_.saves().status(core_.state.revision(), snapshotter_.files().making(),
                                     core_.io.now());
}

void Replica::on_message(NodeId, raft::Message&& message) {
  if (std::holds_alternative<raft::SnapshotChunk>(message.body)) {
    return snapshotter_.on_chunk(std::move(message));
  }
  const Now now = core_.io.now();
  if (leases_.holds_back(message, now.monotonic)) return;
  if (std::holds_alternative<raft::Heartbeat>(message.body) ||
      std::holds_alternative<raft::ReadIndexRequest>(message.body))
    ++read_messages_;
  if (const auto* reply = std::get_if<raft::ReadIndexReply>(&message.body))
    proposer_.leader_clock().heard(message.term, reply->log_time_ms, now.monotonic);
  core_.raft.step(raft::ReceivedMessage{std::move(message)}, now, core_.effects);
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
  peer_progress_.on_hello(hello);
  long_work_.on_hello(hello);
  proposer_.ceiling().heard(hello.node, {hello.memory_ceiling, hello.ceiling_percent},
                            hello.ceiling_of_node);
  ceiling().heard_tiering(hello.node, hello.tiering);
  if (hello.feature_level < core_.state.feature_level()) {
    COTERIE_COVERAGE_MARK("replica: a peer does not know this cluster's feature level");
    if (newly_outdated) {
      core_.io.log(world::LogLevel::error,
                   "node " + std::to_string(hello.node.value) +
                       " runs an older version that cannot read this cluster's log any more: "
                       "upgrade it to this node's version");
    }
    return;
  }
  proposer_.log_time().heard(hello.node, hello.wall, core_.io.now());
  if (admitted) core_.step(raft::PeerReplica{hello.node, hello.replica});
  if (admitted && hello.witness) send_rules(hello);
}

void Replica::forget(NodeId peer) {
  levels_.forget(peer);
  peer_progress_.on_peer_down(peer);
  long_work_.forget(peer);
  proposer_.ceiling().forget(peer);
  proposer_.log_time().forget(peer);
}

raft::ChangeResult Replica::change_membership(const raft::MembershipChange& change) {
  return core_.raft.change_membership(change, core_.io.now(), core_.effects);
}

void Replica::on_link(NodeId peer, world::LinkChange change) {
  if (change == world::LinkChange::outgoing_up) {
    core_.step(raft::PeerUp{peer});
  } else if (change == world::LinkChange::incoming_down) {
    core_.step(raft::PeerDown{peer});
    peer_progress_.on_peer_down(peer);
  }
  if (peer == last_leader_) {
    session_.send_again();
    reads_.ask_again();
  }
}

void Replica::on_durable(uint64_t number) {
  core_.step(raft::Durable{number});
  if (term_write_) extend_for_slow_election(number);
}

void Replica::transfer_leadership(NodeId to) { core_.step(raft::TransferLeadership{to}); }

NodeId Replica::leader() const {
  const NodeId node = core_.raft.leader();
  return node == core_.raft.membership().witness() ? NodeId() : node;
}

// Notices changes of leader: what is under way is sent to the new one.
void Replica::lead_or_follow() {
  proposer_.follow_role();
  const NodeId current = leader();
  if (current != last_leader_ || core_.raft.term() != last_term_) {
    proposer_.set_aside().clear();
    session_.send_again();
    reads_.ask_again();
  }
  last_leader_ = current;
  last_term_ = core_.raft.term();
}

void Replica::give_writes_to_leader() {
  link_is_full_ = false;
  if (!sends_own_writes()) return;
  uint64_t given = proposer_.leads() ? 0 : core_.io.queued_bytes(last_leader_);
  while (given < writes_given_bytes_max) {
    const Payload blocks = session_.flush(core_.io.now());
    if (blocks.empty()) return;
    given += blocks.size();
    Forward forward{core_.options.raft.group, session_.pass(), blocks};
    if (proposer_.leads()) {
      forwards_.emplace_back(core_.options.raft.node, std::move(forward));
    } else {
      core_.io.send(last_leader_, encode_frame(NodeMessage{std::move(forward)}));
    }
  }
  link_is_full_ = !proposer_.leads();
  if (link_is_full_) COTERIE_COVERAGE_MARK("replica: writes wait for the link to the leader");
}

void Replica::gather_writes() {
  if (reads_.has_pipelined()) reads_.end_pipelined_with_request(session_, core_.io.now());
  fit_into_space(session_, core_.majority_space);
  give_writes_to_leader();
  if (proposer_.leads() && !proposing()) return;  // what has come waits until this leader is ready
  std::vector<ForwardRefused> refusals;
  for (auto& [from, forward] : std::exchange(forwards_, {})) {
    const bool own = from == core_.options.raft.node;
    refusals.clear();
    if (!proposer_.leads()) {
      refusals.push_back({forward.group, forward.pass, SessionId(0), 0});
    } else if (auto taken = proposer_.queue().take(from, own, forward, core_.state, refusals);
               !taken) {
      core_.io.log(world::LogLevel::warning,
                   "malformed commands from node " + std::to_string(from.value));
    } else {
      core_.tiering->guard().expect(core_.state, forward.blocks);
    }
    for (const ForwardRefused& refusal : refusals) {
      if (core_.options.remote_sessions != nullptr) {
        core_.options.remote_sessions->refused(from, refusal);
      } else if (own) {
        session_.refused(refusal.session, refusal.expected, refusal.pass);
      } else {
        core_.io.send(from, encode_frame(NodeMessage{refusal}));
      }
    }
  }
}

PeerProgress::Committed Replica::last_applied() const {
  // While members change, either of the two may have committed it.
  return {core_.state.applied(),
          std::min(core_.applied_membership.majority(), core_.raft.membership().majority())};
}

// A client waits until that node has what is committed: in WAIT, in BLPOP or as a subscriber.
void Replica::notify_follower(NodeId node) {
  const auto peer = core_.raft.progress().find(node);
  if (peer == core_.raft.progress().end()) return;
  core_.step(raft::EagerCommit{node, core_.raft.commit()});
  if (peer->second.paced_until != Instant::never()) core_.io.want_turn();
}

void Replica::notify_followers() {
  for (const auto& [node, peer] : core_.raft.progress()) notify_follower(node);
}

void Replica::apply_committed() {
  uint64_t bytes = 0;
  bool any = false;
  const Duration enough_work = core_.io.long_work() + apply_time_a_turn;
  const Instant began = to_apply_.empty() ? Instant() : core_.io.now().monotonic;
  while (!to_apply_.empty() && bytes < core_.options.apply_bytes_a_turn &&
         core_.io.long_work() < enough_work && may_apply_entry() &&
         core_.tiering->is_ready_for(to_apply_, core_.state,
                                     core_.raft.membership().members.size() > 1)) {
    const Entry entry = std::move(to_apply_.front());
    to_apply_.pop_front();
    bytes += entry.bytes.size();
    core_.frozen.pace().applied(entry.bytes.size());
    apply(entry);
    core_.tiering->applied();
    note_kept_replies();
    if (core_.options.after_apply) core_.options.after_apply(entry);
    any = true;
  }
  if (any) {
    const Now now = core_.io.now();
    core_.apply_time = core_.apply_time + (now.monotonic - began);
    return session_.advanced(core_.state, now);
  }
  if (state::reclaim_backlog() == 0) return;
  COTERIE_COVERAGE_MARK("replica: something freed while idle");
  state::reclaim_some();
}

void Replica::apply(const Entry& entry) {
  core_.applied_bytes += entry.bytes.size();
  if (entry.kind == EntryKind::membership) {
    if (auto membership = from_wire<raft::Membership>(entry.body()))
      core_.applied_membership = *membership;
  }
  catalogs_.state_changed();
  if (core_.raft.is_witness()) return pass_over(core_.state, entry);
  applied_.clear();
  if (core_.options.remote_sessions == nullptr) {
    applied_.replies_of = session_.id();
    if (state::Observer* observer = core_.state.observer()) observer->own_session = session_.id();
  }
  key_reports_.before_apply();
  const Revision revision_before = core_.state.revision();
  const int64_t before_ms = core_.state.now_ms();
  Applying* applying = core_.options.applying;
  if (applying != nullptr) {
    applying->command = 0;
    const uint64_t group =
        core_.options.remote_sessions == nullptr ? 0 : core_.options.raft.group.value;
    applying->index = entry.index.value | (group << Applying::index_bits);
    applied_.current_command = &applying->command;
    if (core_.options.on_applying) core_.options.on_applying(applying->index, 0);
  }
  IndexGrowth growth(core_);
  const state::WriteWatch watch(&growth);
  core_.state.apply(entry, applied_, serving_pipelined_reads());
  catalogs_.state_changed();  // it may have been asked for meanwhile
  if (applying != nullptr) applying->index = 0;
  if (core_.options.on_applying) core_.options.on_applying(0, 0);
  if (core_.pressure != MemoryPressure::critical) state_checks_.applied(core_.state, before_ms);
  if (core_.options.remote_sessions == nullptr) key_reports_.after_apply(session_);
  const uint64_t revisions = core_.state.revision().value - revision_before.value;
  if (state::is_revision_skip(entry)) {
    snapshotter_.saves().skipped(revisions);
  } else if (revisions > entry.bytes.size() && core_.state.data().shard != nullptr) {
    snapshotter_.saves().skipped(revisions -
                                 1);  // a transaction has brought the revision of another group
  }
  proposer_.applied(entry);
  proposer_.set_aside().applied(entry, applied_);
  if (applied_.ending_for) proposer_.queue().forget(applied_.ending_for);
  if (core_.options.remote_sessions != nullptr)
    return core_.options.remote_sessions->applied(core_.state, applied_);
  const Now now = core_.io.now();
  for (const state::SessionReply& reply : applied_.replies) session_.replied(reply, now);
  if (applied_.ending_for) session_.send_again();  // what stood behind that request
  for (SessionId closed : applied_.closed) session_.closed(closed);
  for (const state::SessionOpened& opened : applied_.opened) session_.opened(opened);
  if (const auto own = core_.state.session(session_.id()); own && own->replies_full)
    session_.advanced(core_.state, now);  // the next entry may hide that
  for (NodeId node : applied_.unblocked) notify_follower(node);
  if (applied_.users_changed) users_changed_at_ = std::max(users_changed_at_, entry.index);
  if (!applied_.published.empty() || applied_.users_changed) notify_followers();
  for (const state::Published& published : applied_.published) {
    (published.sharded ? callbacks_.shard_published : callbacks_.published)(published.channel,
                                                                            published.message);
  }
}

void Replica::on_state_replaced() {
  to_apply_.clear();
  catalogs_.state_changed();
  core_.tiering->forget_entries();
  proposer_.set_aside().clear();
  key_reports_.follow(core_.state);
  refuse_skipped_reads();
  if (callbacks_.skipped_entries) callbacks_.skipped_entries();
  session_.reconcile(core_.state, core_.io.now());
}

std::vector<std::pair<Ticket, Response>> Replica::take_answers() {
  auto answers = session_.take_answers();
  auto reads = reads_.take_answers();
  if (answers.empty()) answers.swap(reads);
  answers.insert(answers.end(), std::make_move_iterator(reads.begin()),
                 std::make_move_iterator(reads.end()));
  for (auto& saved : snapshotter_.saves().take_answers()) answers.push_back(std::move(saved));
  return answers;
}

Instant Replica::next_deadline() const {
  Instant next = std::min({core_.raft.next_deadline(), reads_.next_deadline(), next_probe(),
                           session_.next_deadline(sends_own_writes())});
  next = std::min({next, snapshotter_.next_deadline(), leases_.next_deadline(),
                   core_.tiering->next_deadline()});
  if (core_.entries_wait) next = std::min(next, core_.io.now().monotonic + waiting_entries_look);
  if (link_is_full_) next = std::min(next, core_.io.now().monotonic + full_link_look);
  if (state::reclaim_backlog() > 0)
    next = std::min(next, core_.io.now().monotonic + reclaim_interval);
  return std::min(next, proposer_.next_deadline());
}

}  // namespace coterie::node
