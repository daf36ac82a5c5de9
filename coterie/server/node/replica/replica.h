// A Replica is a node's member of one Raft group: the Raft state machine, the durable log, a copy of
// the data, and the session through which this node's clients write. It carries out Raft's effects
// in the world. A write passes through it twice. First it goes from the session into an entry, which
// is stored and sent to the followers. Once a majority has that entry, it is applied, and the reply
// goes to the client's ticket.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/log/log.h"
#include "coterie/server/log_time/log_time.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/applying.h"
#include "coterie/server/node/replica/backup_readers.h"
#include "coterie/server/node/replica/catch_up.h"
#include "coterie/server/node/replica/compaction.h"
#include "coterie/server/node/replica/copies.h"
#include "coterie/server/node/replica/disk_budget.h"
#include "coterie/server/node/replica/disk_room.h"
#include "coterie/server/node/replica/feature_levels.h"
#include "coterie/server/node/replica/group_commit.h"
#include "coterie/server/node/replica/key_reports.h"
#include "coterie/server/node/replica/leader_clock.h"
#include "coterie/server/node/replica/long_work.h"
#include "coterie/server/node/replica/memory_ceiling.h"
#include "coterie/server/node/replica/proposal_queue.h"
#include "coterie/server/node/replica/read_leases.h"
#include "coterie/server/node/replica/reads.h"
#include "coterie/server/node/replica/reencryption.h"
#include "coterie/server/node/replica/saves.h"
#include "coterie/server/node/replica/session.h"
#include "coterie/server/node/replica/snapshots.h"
#include "coterie/server/node/replica/state_checks.h"
#include "coterie/server/node/replica/time_warnings.h"
#include "coterie/server/raft/raft.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/state.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

// Those of the server: with pacing, and timeouts that adapt to slow disks.
raft::Options default_raft_options();

// For a replica of a data group. Its node keeps no session in it: the sessions of all nodes are served
// by the leader (server/shard/groups/group_service.h).
class RemoteSessions {
 public:
  // After each entry, with the replies of all sessions.
  virtual void applied(const state::State& state, const state::ApplyEffects& effects) = 0;
  virtual void refused(NodeId from, const ForwardRefused& refusal) = 0;
  // With each heartbeat, while writes wait for a follower that is catching up (catch_up.h).
  virtual void holds_writes() = 0;

 protected:
  ~RemoteSessions() = default;
};

struct ReplicaOptions {
  raft::Options raft = default_raft_options();  // group, node, replica, seed and timing
  Duration request_timeout = seconds(10);
  Duration busy_limit = seconds(120);  // a leader whose turn takes longer is replaced
  // The most log in memory for a follower that catches up, unless the data are large (catch_up.h)
  uint64_t catch_up_log_bytes = 128u << 20;
  // A snapshot is due when the log has this size, and has grown by this share of the last one's.
  uint64_t snapshot_log_bytes = 64u << 20;
  uint64_t snapshot_log_percent = 50;
  // Of the log kept in memory, also behind a snapshot, for followers a little behind
  uint64_t keep_log_bytes = 8u << 20;
  uint64_t snapshot_bytes_max = store::snapshot_body_bytes_max;
  size_t snapshot_step_bytes_max = SIZE_MAX;  // tests make steps smaller than SnapshotPace does
  const world::BlockCodec* codec = nullptr;   // for snapshots; null: none is compressed
  uint64_t entry_bytes = 4u << 20;            // a batch is closed above this
  uint64_t apply_bytes_a_turn = 512u << 10;
  uint16_t feature_level = feature_level_known;  // the highest that this node says it knows
  state::Activity* activity = nullptr;           // ClientSink::key_activity
  uint16_t founding_level = 0;                   // BootstrapRecord::feature_level
  bool resumes = false;                       // the directory held this replica before this process
  uint64_t memory_ceiling = 0;                // of this node (MemoryPlan); 0: it has none
  Applying* applying = nullptr;               // kept up to date if it is set; outlives the replica
  RemoteSessions* remote_sessions = nullptr;  // likewise
  // An earlier process may have run in a cluster with read leases. Only a simulation can know better.
  bool may_have_promised_leases = false;
  // The simulator lets entries take time in it.
  std::function<void(const Entry&)> after_apply = {};
};

class Replica {
 public:
  struct Callbacks {
    std::function<void(const Payload& channel, const Payload& message)> published;
    std::function<void(const Payload& channel, const Payload& message)> shard_published = {};
    std::function<void(world::LogLevel, std::string)> note;
  };

  // `recovery` is what log.open() gave, and `snapshot` what its snapshot holds, if it has one; the
  // identity names a cluster. `log` and `world` outlive the replica.
  static std::unique_ptr<Replica> start(world::World& world, store::Log& log,
                                        store::Recovery&& recovery,
                                        std::optional<LoadedSnapshot>&& snapshot,
                                        const BootstrapRecord& bootstrap,
                                        const ReplicaOptions& options, Callbacks callbacks);

  void write(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
             std::span<const std::string_view> args, Now now, state::Caller caller = {});
  void read(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
            std::span<const std::string_view> args, bool stale, Now now, state::Caller caller = {});
  void cancel(Ticket ticket);
  bool unblock(Ticket ticket);
  void save(Ticket ticket);
  SaveStatus save_status() const;
  void observe_by(state::Observer* observer) { state_.observe_by(observer); }

  void on_message(NodeId from, raft::Message&& message);
  void on_forward(NodeId from, Forward&& forward);
  void on_refused(const ForwardRefused& refused);
  void on_lease(NodeId from, const LeaseMessage& message) {
    leases_.on_message(from, message, world_.now().monotonic);
  }
  void on_keys_read(const KeysRead& report) { key_reports_.on_report(report, state_); }
  // `admitted`: its replica may take its node's place in the group.
  void on_hello(const Hello& hello, bool admitted = true);
  void forget(NodeId peer);  // it has left the cluster
  raft::ChangeVerdict change_membership(const raft::MembershipChange& change);
  void on_busy(const Hello& from, const Busy& busy);
  // Takes the time that this node has been busy since the last call out of all time limits, and
  // returns it.
  Duration excuse_own_work();
  void excuse_requests(Duration time, Now now);  // that time does not count against their limits
  bool was_busy() const { return long_work_.has_own_work(); }  // since that call
  void on_link(NodeId peer, world::LinkChange change);
  void on_durable(uint64_t number);
  // After the last input of a turn: proposes, sends, persists, applies and answers.
  void end_turn();
  Instant next_deadline() const;

  std::vector<std::pair<Ticket, Reply>> take_answers();
  void transfer_leadership(NodeId to);
  void set_reluctant(bool reluctant) { raft_.set_reluctant(reluctant); }
  // As in raft::Raft, but the limit is lifted when writers would otherwise wait for the copy.
  void set_copy_rate(uint64_t bytes_per_second) { copy_rate_ = bytes_per_second; }
  // The log is being closed: what its disk completes from now on changes nothing here.
  void retire() { retired_ = true; }
  // Of this node's disk. Once in each turn, also before the log is recovered.
  DiskRoom measure_room();
  const DiskBudget& disk_budget() const { return disk_budget_; }
  // Requests that do not fit into it are refused with DISKFULL.
  void set_majority_room(const DiskRoom& room) { majority_room_ = room; }
  const DiskRoom& majority_room() const { return majority_room_; }
  // Takes the place of end_turn() until what the log has found is durable. Requests only time out,
  // or get `refusal` unless that is empty.
  void await_recovery(std::string_view refusal);
  CeilingProposer& ceiling() { return ceiling_; }
  // It leads, and has applied all that earlier leaders have committed.
  bool proposing() const;

  void set_parameters(const NodeParameters& parameters) {
    levels_.hold(options_.raft.node, parameters.feature_level_max);
    compresses_snapshots_ = parameters.snapshot_compression;
    leases_.set_mode(parameters.read_leases);
  }
  // The state has applied a change of users that its newest snapshot lacks.
  bool has_unsaved_users() const {
    return raft_.snapshot().index < users_changed_at_ && users_changed_at_ <= state_.applied();
  }

  // Its state is wrong (divergence.h): it sends no snapshots from now on.
  void distrust_state() { distrusted_ = true; }

  StateChecks& state_checks() { return state_checks_; }
  Copies& copies() { return copies_; }
  BackupReaders& backup_readers() { return backup_readers_; }
  std::optional<Reencryption>& reencryption() { return reencryption_; }
  const std::optional<Reencryption>& reencryption() const { return reencryption_; }
  Copies::Committed last_applied() const;
  uint16_t level_of_next_write() const { return levels_.of_next_write(); }
  uint16_t level_held_at() const { return levels_.held_at(); }

  const raft::Raft& raft() const { return raft_; }
  const state::State& state() const { return state_; }
  const Session& session() const { return session_; }
  uint64_t pending_bytes() const { return session_.pending_bytes() + reads_.pending_bytes(); }
  bool idle() const {
    return session_.pending() == 0 && reads_.pending_bytes() == 0 && !saves_.wanted();
  }
  Instant last_read_granted() const { return reads_.last_granted(); }
  // Counts the turns in which reads arrived, and the messages of the kinds by which peers confirm theirs.
  uint64_t read_activity() const { return reads_.next_round() + read_messages_; }
  uint64_t leased_rounds() const { return leases_.rounds_saved(); }
  Freshness freshness() const {
    return {reads_.next_round(), reads_.applied_round(),
            reads_.applied_round() == 0 && state_.applied() < users_changed_at_,
            reads_.complete_at()};
  }

 private:
  Replica(world::World& world, store::Log& log, raft::Recovered&& recovered, state::State&& state,
          std::optional<store::SnapshotFile> snapshot, const ReplicaOptions& options,
          Callbacks callbacks);

  // The phases of end_turn(), in their order (replica_turn.cc).
  void run_timers(Now now);
  void propose_entries(Now now);
  void ask_for_reads(Now now);

  bool send_and_persist(Now now);
  void apply_committed();
  void answer_clients(Now now);
  bool compact(Now now);

  bool has_work_left() const;
  void step(raft::Input&& input);
  void lead_or_follow();
  // replica_reads.cc
  bool keeps_read_out_of_log(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                             std::span<const std::string_view> args, Now now, state::Caller caller);
  state::State::BeforeRequest serving_pipelined_reads();
  void refuse_skipped_reads();
  void grant_read(uint64_t round, Index index, Now now);
  void keep_leases(Now now);

  // replica_disk.cc
  DiskBudget::Sizes sizes_of_snapshot() const;
  Instant old_files_gone_at() const;
  void excuse_slow_election(uint64_t durable_number);

  void give_writes_to_leader();
  void gather_writes();
  void propose_memory_ceiling();
  void propose_eviction();
  Instant batch_closes_at() const;
  void propose_batches(Now now);
  void notify_follower(NodeId node);
  void notify_followers();
  bool overdue() const;
  void propose_housekeeping(Now now);
  void raise_feature_level();
  void propose_revision_skip();
  void propose_time_reset(Now now);
  void follow_time_reset(Now now);
  std::optional<int64_t> leader_time_ms(Now now) const;
  void propose(EntryKind kind, PayloadBuilder& body);
  void carry_out();
  bool defers_applying();
  void apply(const Entry& entry);
  void snapshot_if_due(Now now);
  void on_chunk(raft::Message&& message);
  bool chunk_waits() const { return !chunks_.empty() && snapshots_.ready_for_chunk(); }
  void on_snapshot_made(const raft::SnapshotPoint& point, const Result<void>& written);
  void on_snapshot_received(const raft::SnapshotPoint& point, std::optional<state::State> state);
  bool sends_own_writes() const { return last_leader_ && options_.remote_sessions == nullptr; }
  void watch_followers(Now now);
  bool silence_is_excused(SessionId session, Instant now) const;

  world::World& world_;
  store::Log& log_;
  ReplicaOptions options_;
  Callbacks callbacks_;
  raft::Raft raft_;
  raft::Effects effects_;
  state::State state_;
  raft::Membership applied_membership_;
  state::ApplyEffects applied_;
  std::deque<Entry> to_apply_;
  FeatureLevels levels_{raft_, state_, options_.raft.node, options_.feature_level,
                        options_.founding_level};
  Session session_;
  Reads reads_;
  ReadLeases leases_{raft_, options_.resumes&& options_.may_have_promised_leases,
                     world_.now().monotonic};
  uint64_t read_messages_ = 0;
  Copies copies_{world_, log_};
  StateChecks state_checks_;
  BackupReaders backup_readers_{
      world_, log_, raft_, state_, options_.request_timeout, options_.snapshot_step_bytes_max};
  ProposalQueue proposals_;
  GroupCommit group_commit_;
  unsigned turns_deferred_ = 0;  // in a row, without applying
  Snapshots snapshots_;
  DiskBudget disk_budget_{log_.reserve_bytes(), sizes_of_snapshot()};
  std::optional<Reencryption> reencryption_;  // none: the log has no keyring
  Saves saves_{state_.revision(), world_.now()};
  std::deque<raft::Message> chunks_;  // of a snapshot, not yet given to Raft
  Instant chunks_from_{0};            // none are taken before
  Compaction compaction_{
      raft_, {options_.snapshot_log_bytes, options_.snapshot_log_percent, options_.keep_log_bytes}};
  CatchUp catch_up_{raft_, options_.catch_up_log_bytes,
                    in_proportion(CatchUp::usual_patience, options_.raft.election_timeout_min)};
  uint64_t copy_rate_ = 0;
  Instant slowed_note_at_{INT64_MIN};
  LongWork long_work_{world_, raft_, options_.raft, options_.busy_limit, options_.feature_level};
  SnapshotPace snapshot_pace_;
  Instant snapshot_step_at_ = Instant::never();  // the end of a pause
  clock::LogTime log_time_;
  LeaderClock leader_clock_;
  TimeWarnings time_warnings_;
  std::pair<Term, uint64_t>
      reset_proposed_;  // when it last proposed a reset of log time, and which
  uint64_t resets_followed_ = 0;
  Index users_changed_at_;  // the last such entry that was found at the start, or applied since
  bool cold_ = options_.resumes;  // it has applied no command of a leader that it has met
  Term skipped_in_;               // the term in which it has proposed to skip revisions
  state::Evictor evictor_{options_.raft.seed};
  CeilingProposer ceiling_{options_.raft.node, options_.memory_ceiling};
  KeyReports key_reports_{world_, options_.activity, options_.raft.seed};
  std::vector<std::pair<NodeId, Forward>> forwards_;  // arrived in this turn
  NodeId last_leader_;
  Term last_term_;
  bool leads_ = false;           // as of the last turn
  bool link_is_full_ = false;    // writes wait for the link to the leader
  int64_t newest_stamp_ms_ = 0;  // in the log, as far as this leader has proposed
  Instant housekeeping_at_{0};
  Instant probe_at_{0};
  DiskRoom majority_room_;
  std::optional<std::pair<uint64_t, Instant>> term_write_;  // its number, and when it began
  bool retired_ = false;
  bool distrusted_ = false;
  bool compresses_snapshots_ = true;
};

}  // namespace coterie::node
