// A Replica is a node's member of one Raft group: the Raft state machine, the durable log, a copy of
// the data, and the session through which this node's clients write. It carries out Raft's effects
// in the world. A write passes through it twice. First it goes from the session into an entry, which
// is stored and sent to the followers. Once a majority has that entry, it is applied, and the reply
// goes to the client's ticket. What a leader proposes is up to proposer.h, and snapshots are up to
// snapshotter.h.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/catalog.h"
#include "coterie/server/node/messages/node_view.h"
#include "coterie/server/node/replica/key_reports.h"
#include "coterie/server/node/replica/log_window.h"
#include "coterie/server/node/replica/peer_progress.h"
#include "coterie/server/node/replica/proposer.h"
#include "coterie/server/node/replica/read_leases.h"
#include "coterie/server/node/replica/snapshotter.h"
#include "coterie/server/node/replica/state_checks.h"
#include "coterie/server/node/requests/reads.h"
#include "coterie/server/node/requests/session.h"
#include "coterie/server/node/tiering/lost_keys.h"

namespace coterie::node {

class Replica {
 public:
  struct Callbacks {
    std::function<void(const Payload& channel, const Payload& message)> published;
    std::function<void(const Payload& channel, const Payload& message)> shard_published = {};
    std::function<void()> skipped_entries = {};  // a snapshot has taken their place
  };

  // `recovery` is what log.open() gave, and `snapshot` what its snapshot holds, if it has one; the
  // identity names a cluster. `log` and `io` outlive the replica. `tiering`: with which the snapshot was
  // read; null if it names no stored values.
  static std::unique_ptr<Replica> start(GroupIo& io, store::Log& log, store::Recovery&& recovery,
                                        std::optional<LoadedSnapshot>&& snapshot,
                                        const BootstrapRecord& bootstrap,
                                        const ReplicaOptions& options, Callbacks callbacks,
                                        std::shared_ptr<Tiering> tiering = nullptr);

  void write(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
             std::span<const std::string_view> args, Now now, state::Caller caller = {});
  void read(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
            std::span<const std::string_view> args, bool stale, Now now, state::Caller caller = {},
            uint64_t connection = 0);
  bool needs_lost_value(const state::CommandDefinition& definition, uint8_t db,
                        std::span<const std::string_view> args) const;
  // No peer can repair its damaged values, and the group can do without it until it has joined anew.
  bool needs_new_copy() const;
  TieringStatus tiering_status() const;
  void cancel(Ticket ticket);
  std::optional<Recalled> recall(Ticket ticket) { return reads_.recall(ticket); }
  bool logs_reads() const { return logs_reads_; }
  bool unblock(Ticket ticket);
  void save(Ticket ticket);
  SaveStatus save_status() const;
  void observe_by(state::Observer* observer) { core_.state.observe_by(observer); }

  void on_message(NodeId from, raft::Message&& message);
  void on_forward(NodeId from, Forward&& forward);
  void on_refused(const ForwardRefused& refused);
  void on_lease(NodeId from, const LeaseMessage& message) {
    leases_.on_message(from, message, core_.io.now().monotonic);
  }
  void on_keys_read(const KeysRead& report) { key_reports_.on_report(report, core_.state); }
  void on_values(NodeId from, NodeMessage&& message);  // ValuesWanted or ValuesSent
  void on_rules(NodeId from, const WitnessRules& rules);
  uint64_t rules_digest() const;  // as in Hello
  // `admitted`: its replica may take its node's place in the group.
  void on_hello(const Hello& hello, bool admitted = true);
  void forget(NodeId peer);  // it has left the cluster
  raft::ChangeResult change_membership(const raft::MembershipChange& change);
  void on_busy(const Hello& from, const Busy& busy);
  // Takes the time that this node has been busy since the last call out of all time limits, and
  // returns it.
  Duration extend_for_own_work();
  void extend_limits(Duration time, Now now);  // of its requests, as Session::extend_limits()
  bool was_busy() const { return long_work_.has_own_work(); }  // since that call
  void on_link(NodeId peer, world::LinkChange change);
  void on_slow_link(const raft::SlowLink& link);
  void on_durable(uint64_t number);
  // After the last input of a turn: proposes, sends, persists, applies and answers.
  void end_turn();
  Instant next_deadline() const;

  std::vector<std::pair<Ticket, Response>> take_answers();
  // The first three as in raft::Raft. A quiescent replica also sends no read probes. It needs a turn
  // about once a second, which next_deadline() leaves out.
  bool is_settled();
  void set_quiescent(bool quiescent, Instant now) { core_.raft.set_quiescent(quiescent, now); }
  void hear_of(NodeId node, ReplicaId replica, Instant at) {
    core_.raft.hear_of(node, replica, at);
  }
  void hear_clock(NodeId node, WallTime wall, Now at) {
    proposer_.log_time().heard(node, wall, at);
  }
  void confirm_complete(Now at);  // as in Reads

  void transfer_leadership(NodeId to);
  void set_reluctant(bool reluctant) { core_.raft.set_reluctant(reluctant); }
  // As in raft::Raft, but the limit is lifted when writers would otherwise wait for the copy.
  void set_copy_rate(uint64_t bytes_per_second) { copy_rate_ = bytes_per_second; }
  // Requests that do not fit into it are refused with DISKFULL.
  void set_majority_space(const FreeSpace& space) { core_.majority_space = space; }
  const FreeSpace& majority_space() const { return core_.majority_space; }
  // Takes the place of end_turn() until what the log has found is durable. Requests only time out,
  // or get `refusal` unless that is empty.
  void await_recovery(std::string_view refusal);
  void set_pressure(MemoryPressure pressure) {
    if (std::exchange(core_.pressure, pressure) != pressure) core_.io.want_turn();
  }
  MemoryPressure pressure() const { return core_.pressure; }
  bool wants_tiering() const;  // what this node tells the leader
  Tiering& tiering() { return *core_.tiering; }
  FrozenCopies& frozen_copies() { return core_.frozen; }
  void recall_commit(Index index) { core_.raft.recall_commit(index); }
  void set_replicas_of_node(uint64_t count) { core_.replicas_of_node = count; }
  CeilingProposer& ceiling() { return proposer_.ceiling(); }
  // It leads, and has applied all that earlier leaders have committed.
  bool proposing() const { return proposer_.proposing(); }

  void set_parameters(const NodeParameters& parameters) {
    levels_.hold(core_.options.raft.node, parameters.feature_level_max);
    snapshotter_.set_compression(parameters.snapshot_compression);
    if (!core_.raft.is_witness()) leases_.set_mode(parameters.read_leases);
  }
  // The state has applied a change of users that its newest snapshot lacks.
  bool has_unsaved_users() const {
    return core_.raft.snapshot().index < users_changed_at_ &&
           users_changed_at_ <= core_.state.applied();
  }

  StateChecks& state_checks() { return state_checks_; }
  PeerProgress& peer_progress() { return peer_progress_; }
  BackupLog& backup_log() { return backup_log_; }
  Snapshotter& snapshotter() { return snapshotter_; }
  const Snapshotter& snapshotter() const { return snapshotter_; }
  PeerProgress::Committed last_applied() const;
  uint64_t applied_bytes() const { return core_.applied_bytes; }
  uint16_t level_of_next_write() const { return levels_.of_next_write(); }
  FeatureLevels& levels() { return levels_; }
  const FeatureLevels& levels() const { return levels_; }

  const store::Log& log() const { return core_.log; }
  const raft::Raft& raft() const { return core_.raft; }
  NodeId leader() const;  // that can serve clients; 0: none is known, or the witness leads
  const state::State& state() const { return core_.state; }
  const Catalog& catalog() { return catalogs_.newest(core_.state.data()); }
  // Only for moving its pieces in memory, which changes nothing that can be observed.
  state::State& state_to_defragment() { return core_.state; }
  const Session& session() const { return session_; }
  uint64_t pending_bytes() const { return session_.pending_bytes() + reads_.pending_bytes(); }
  bool idle() const {
    return session_.pending() == 0 && reads_.pending_bytes() == 0 && !snapshotter_.saves().wanted();
  }
  Index last_read_index() const { return last_read_index_; }  // that a leader has granted
  Instant last_read_granted() const { return reads_.last_granted(); }
  // It has all that was committed so long ago, not counting long work.
  bool is_behind_by_at_most(Duration lag) const;
  // Counts the turns in which reads arrived, and the messages of the kinds by which peers confirm theirs.
  uint64_t read_activity() const { return reads_.next_round() + read_messages_; }
  uint64_t leased_rounds() const { return leases_.rounds_saved(); }
  Freshness freshness() const {
    return {
        reads_.next_round(), reads_.applied_round(),
        awaits_rules_ || (reads_.applied_round() == 0 && core_.state.applied() < users_changed_at_),
        reads_.complete_at(), levels_.has_old_data()};
  }

 private:
  Replica(GroupIo& io, store::Log& log, raft::Recovered&& recovered, state::State&& state,
          std::optional<store::SnapshotFile> snapshot, const ReplicaOptions& options,
          Callbacks callbacks, std::shared_ptr<Tiering> tiering);

  // The phases of end_turn(), in their order (replica_turn.cc).
  void run_timers(Now now);
  void propose_entries(Now now);
  void ask_for_reads(Now now);

  bool send_and_persist(Now now);
  void apply_committed();
  void answer_clients(Now now);

  bool has_work_left() const;
  void lead_or_follow();
  // replica_reads.cc
  bool keeps_read_out_of_log(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                             std::span<const std::string_view> args, Now now, state::Caller caller);
  state::State::BeforeRequest serving_pipelined_reads();
  void refuse_skipped_reads();
  void grant_read(uint64_t round, Index index, Now now);
  void keep_leases(Now now);
  Instant next_probe() const;
  void watch_for_overdue_keys(Now now);
  // replica_tiering.cc
  void tend_values(Now now);
  void name_lost_keys(Instant now);
  void exchange_values(Now now);
  // replica_witness.cc
  void send_rules(const Hello& witness);
  // replica_pressure.cc
  std::vector<FrozenCopies::Handle> register_copies();
  bool may_apply_entry() const;
  bool waits_for_memory() const;
  void note_kept_replies();
  void pass_on_wait(Now now);

  void extend_requests(Duration time, Now now);
  void extend_for_slow_election(uint64_t durable_number);

  void give_writes_to_leader();
  void gather_writes();
  void notify_follower(NodeId node);
  void notify_followers();
  void on_state_replaced();
  void carry_out();
  bool defers_applying();
  void apply(const Entry& entry);
  bool sends_own_writes() const {
    return last_leader_ && core_.options.remote_sessions == nullptr && !core_.raft.is_witness();
  }
  void watch_followers(Now now);
  bool extend_for_held_writes(Now now);

  ReplicaCore core_;
  Callbacks callbacks_;
  CatalogPublisher catalogs_;
  state::ApplyEffects applied_;
  std::deque<Entry> to_apply_;  // the next few committed entries
  LogWindow log_window_{core_, to_apply_};
  FeatureLevels levels_{core_.raft, core_.state, core_.options.raft.node,
                        core_.options.feature_level, core_.options.founding_level};
  Session session_;
  Reads reads_;
  ReadLeases leases_{core_.raft, core_.options.resumes&& core_.options.may_have_promised_leases,
                     core_.io.now().monotonic};
  uint64_t read_messages_ = 0;
  PeerProgress peer_progress_{core_.io, core_.log};
  StateChecks state_checks_;
  BackupLog backup_log_{core_.io, core_.log, core_.raft, core_.state,
                        core_.options.snapshot_step_bytes_max};
  std::vector<FrozenCopies::Handle> keepers_of_copies_ = register_copies();
  unsigned turns_deferred_ = 0;  // in a row, without applying
  CatchUp catch_up_{
      core_.raft, core_.log.places(), core_.options.catch_up_log_bytes,
      in_proportion(CatchUp::usual_patience, core_.options.raft.election_timeout_min)};
  uint64_t copy_rate_ = 0;
  Instant slowed_note_at_{INT64_MIN};
  LongWork long_work_{core_.io, core_.raft, core_.options.raft, core_.options.busy_limit};
  Proposer proposer_{core_, levels_, catch_up_, long_work_};
  Snapshotter snapshotter_;
  Index users_changed_at_;  // the last such entry that was found at the start, or applied since
  KeyReports key_reports_{core_.io, core_.options.activity, core_.options.raft.seed};
  std::vector<std::pair<NodeId, Forward>> forwards_;  // arrived in this turn
  NodeId last_leader_;
  Term last_term_;
  bool awaits_rules_ = core_.raft.is_witness();
  Index first_read_index_;  // that was granted since the start
  Index last_read_index_;
  bool logs_reads_ = false;    // one has gone to the log since the last probe
  bool link_is_full_ = false;  // writes wait for the link to the leader
  Instant probe_at_{0};
  LostKeys lost_keys_;
  Index stuck_at_;  // the last entry that was reported to need a lost value
  std::optional<std::pair<uint64_t, Instant>> term_write_;  // its number, and when it began
};

}  // namespace coterie::node
