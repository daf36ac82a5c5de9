// Raft keeps one log the same on a majority of replicas, whatever crashes. Only the leader of the
// current term appends; an entry is committed when a majority has it on disk; and a candidate leads
// only if a majority votes for it, each voter having checked that the candidate's log is at least
// as complete as its own.
//
// Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014; Ongaro's
// dissertation, 2014: pre-vote (9.6), check-quorum (6.2), leadership transfer (3.10), membership
// one at a time (4.1), ReadIndex (6.4).
//
// The machine is pure: inputs and time in, effects out. It owns its random generator. It is a
// value: copyable, with a digest. One instance serves one group.
//
//   Durability. What must be durable is in numbered writes, in order; Durable{n} says that all
//   writes up to n are. Before that no message leaves that depends on it: a vote, a reply to an
//   append, a request for votes. A leader's own entries go out to followers at once, in parallel
//   with its own write (dissertation, 10.2.1), and count for itself when durable. Rejection first:
//   a message of an older term, for another replica, or from a non-member is answered or dropped
//   before anything changes.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "coterie/base/byte_pace.h"
#include "coterie/base/entry.h"
#include "coterie/base/ids.h"
#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/server/raft/io.h"
#include "coterie/server/raft/log_memory.h"
#include "coterie/server/raft/membership_change.h"
#include "coterie/server/raft/membership_log.h"
#include "coterie/server/raft/message.h"
#include "coterie/server/raft/progress.h"

namespace coterie::raft {

enum class Role : uint8_t { follower, pre_candidate, candidate, leader };
const char* role_name(Role role);

class Raft {
 public:
  Raft(const Options& options, Recovered recovered, Now now);

  // One input. Effects are appended to `out`, which belongs to the caller.
  void step(Input&& input, Now now, Effects& out);
  // Once, at the end of a turn: batches are formed here: one Append for each follower, one write.
  void flush(Now now, Effects& out);
  // When step(Tick) is next wanted.
  Instant next_deadline() const;
  // When its leader fails, a reluctant replica gives the others time to win before it stands itself.
  // It votes as usual, and stands at once if it must refuse a candidate's shorter log.
  void set_reluctant(bool reluctant) { reluctant_ = reluctant; }
  // Limits how fast a leader sends learners what is older than the membership: the snapshot and the
  // log. Later entries are not limited, or a learner might never catch up. 0: no limit.
  void set_copy_rate(uint64_t bytes_per_second) { copy_pace_.set_rate(bytes_per_second); }
  // A leader commits nothing beyond this index, whatever a majority holds. None: there is no limit.
  void set_commit_limit(std::optional<Index> limit) { commit_limit_ = limit; }
  // `queued_bytes`: what waits for the link to a follower, of all groups. Entries are held back while it
  // is much. `round_trip`: 0 unless the follower is distant.
  void set_link(NodeId follower, uint64_t queued_bytes, Duration round_trip);
  // Lets distant followers commit before their leader does (early_commit.cc).
  void allow_early_commits(bool allowed) { allows_early_commits_ = allowed; }
  // No follower of this leader has committed more. Only early commits make it exceed commit().
  Index commit_bound() const;
  // The owner knows from an earlier run that this entry of the log is committed. Before the first step.
  void recall_commit(Index index);

  // Like a step, but answered at once. Any change may be asked of any replica at any time. Versions
  // without this function ignore read replicas, removals and the context: the owner must not call
  // it while one of them is a member.
  ChangeResult change_membership(const MembershipChange& change, Now now, Effects& out);
  // The dry run. It accepts the removal of the leader if its successor would.
  ChangeResult check_change(const MembershipChange& change, Now now) const;
  // This replica knows that its removal is committed. If a peer has only told it so, it forgets
  // that in a restart and is told again. Learners that were away are not told.
  bool removed() const;

  // Entries below `keep_from` leave memory, but remain in the log until a Release or Compact: the
  // owner can read them from its disk. REQUIRES: they are durable, and the last entry stays
  void unload_before(Index keep_from);
  // The entry at peer.next is unloaded, and that follower waits for it.
  bool needs_unloaded(const Progress& peer) const;
  // Sends as many as that follower needs and can take. REQUIRES: they are contiguous, and in the log
  void send_unloaded(NodeId to, std::span<const Entry> entries, Now now, Effects& out);
  Index first_stored() const { return log_.stored_base().next(); }  // in memory or unloaded

  // Quiescence (quiescence.cc). Settled: its whole log is committed and durable, and it leads or follows. A leader
  // also has nothing to send to the followers that answer.
  bool is_settled() const;
  // A quiescent replica sends no heartbeats and starts no election. Only a settled one is quiescent. Meanwhile,
  // the owner must call this after each flush, and must end the rest when the peers fall silent.
  void set_quiescent(bool quiescent, Instant now);
  bool is_quiescent() const { return quiescent_; }
  // That replica was still leading or following in this term, at a time that is not in the future.
  void hear_of(NodeId node, ReplicaId replica, Instant at);

  bool is_witness() const { return options_.witness; }
  // How far the owner may apply the log, and then compact it. Only for a witness is that below commit().
  Index apply_limit() const { return is_witness() ? witness_limit() : commit_; }

  Role role() const;
  Term term() const;
  NodeId leader() const;  // 0: not known
  ReplicaId replica() const;
  Index last_index() const;
  Index commit() const;
  Index first_index() const;        // of the entries that are kept in memory
  Term term_at(Index index) const;  // 0 when it is not known. Index 0 has term 0
  // nullptr when it is not kept. Valid until the next step or flush.
  const Entry* entry_at(Index index) const;
  const SnapshotPoint& snapshot() const;
  const Membership& membership() const;  // the newest in the log, committed or not
  bool may_vote() const;                 // false: damaged, a learner, or not a member
  bool committed_in_term() const;        // a leader that has: then read indexes can be served
  // Of a leader. For a moment it also holds a removed member: see Progress::removed_at.
  const std::map<NodeId, Progress>& progress() const;
  uint64_t last_round() const { return round_; }  // that it has begun as the leader of this term
  HardState hard_state() const;
  uint64_t log_bytes() const;  // of the entries kept in memory
  uint64_t digest() const;     // of all state that matters: equal machines go on equally

  bool hands_over() const { return transfer_.has_value(); }  // its leadership
  NodeId node() const;
  uint64_t incarnation() const;  // a random number of this machine's run; never 0
  Index durable_index() const;   // own log is durable up to here
  // How often this incarnation has cut its log: with each, entries above commit() may have changed.
  uint64_t log_truncations() const;
  Index membership_index() const;  // of the entry that brought membership(); 0: the bootstrap one
  // As of an index. REQUIRES: snapshot().index <= index <= last_index()
  const Membership& membership_at(Index index) const;
  // A follower that is alive needs released entries: it waits for a Compact that covers them.
  bool wants_snapshot() const;
  bool sends_snapshot() const;  // to a follower that is alive

 private:
  static constexpr Instant long_ago{INT64_MIN / 2};

  // What a step is given, passed on to what it calls.
  struct Turn {
    Now now;
    Effects& out;
  };
  struct WriteInFlight {
    uint64_t number = 0;
    Index last;  // of its entries; less when they were cut since
    Instant since;
    Duration others_took = {};  // until a majority had it without this leader; 0: none has yet
  };
  struct DelayedMessage {
    uint64_t until = 0;  // the write that must be durable first
    Message message;
  };
  struct Read {
    NodeId node;  // 0: our own
    uint64_t number = 0;
  };
  struct Round {
    uint64_t number = 0;
    Index index;
    std::vector<Read> reads;
  };
  // A follower that may have committed more than its leader.
  struct EarlyCommitter {
    Index up_to;
    uint64_t cleared_round = 0;  // when it answered that round, it had not
  };
  struct Transfer {
    NodeId to;
    Instant give_up_at;
    // TimeoutNow is out: no new entries are sent, lest they make its log look old
    bool sent = false;
    Index needs;  // what its log must hold when it stands; known once sent
    Instant ask_again_at;
  };
  struct Receiving {
    SnapshotPoint point;
    uint64_t next_bytes = 0;
    uint64_t total_bytes = 0;
    bool installing = false;
  };
  struct AskedReads {
    uint64_t request = 0;
    std::vector<uint64_t> numbers;
    Index tentative;  // they are granted once this is committed
  };

  // raft.cc: one function for each input.
  void on(Tick&& input, Turn& turn);
  void on(Durable&& input, Turn& turn);
  void on(Propose&& input, Turn& turn);
  void on(ReadIndex&& input, Turn& turn);
  void on(PeerDown&& input, Turn& turn);
  void on(PeerUp&& input, Turn& turn);
  void on(PeerReplica&& input, Turn& turn);
  void on(TransferLeadership&& input, Turn& turn);
  void on(Compact&& input, Turn& turn);
  void on(Release&& input, Turn& turn);
  void on(SnapshotData&& input, Turn& turn);
  void on(SnapshotInstalled&& input, Turn& turn);
  void on(SnapshotSuffices&& input, Turn& turn);
  void on(EagerCommit&& input, Turn& turn);
  void on(ReceivedMessage&& input, Turn& turn);
  void flush_leader(Turn& turn);
  void flush_follower(Turn& turn);

  // raft.cc: which messages are taken, and what their term means.
  bool passes_gate(const Message& message) const;
  void hear_member(const Message& message);
  void answer_older_term(const Message& message, Turn& turn);
  bool meet_newer_term(const Message& message, Turn& turn);
  void dispatch(Message& message, Turn& turn);
  void hear_leader(const Message& message, Turn& turn);
  void count_leader_as_heard(Instant at);

  // raft.cc: one function per transition.
  void become_follower(Term term, const char* reason, Turn& turn);
  void become_pre_candidate(const char* reason, Turn& turn);
  void become_candidate(bool transfer, Turn& turn);
  void become_leader(Turn& turn);
  void leave_leadership(const char* reason, Turn& turn);
  void follow(const Message& message, Turn& turn);

  // election.cc
  void election_timeout(Turn& turn);
  void expect_leader_until(Instant from, Duration low, Duration high);
  void request_votes(bool pre_vote, bool transfer, Turn& turn);
  void count_vote(NodeId node, bool granted, Turn& turn);
  void count_own_vote(Turn& turn);
  void handle(const Message& message, VoteRequest& request, Turn& turn);
  void handle(const Message& message, VoteReply& reply, Turn& turn);
  bool would_pre_vote(const Message& message, const VoteRequest& request, Turn& turn) const;
  void vote(const Message& message, const VoteRequest& request, Turn& turn);
  bool tolerates_leaders_silence(Instant now) const;
  bool in_lease(Instant now) const;
  bool log_is_up_to_date(const VoteRequest& request) const;
  bool may_grant() const;

  // replication.cc: what must be durable, and what waits for it.
  void change_hard_state(const HardState& state);
  bool hard_state_is_durable() const { return durable_number_ >= hard_write_; }
  bool disk_hangs(Instant now) const;
  void append_to_log(Entry entry);
  void cut_log(Index from);
  void form_write(Turn& turn);
  void send(const Member& to, Term term, Body body, Turn& turn);
  void emit_committed(Turn& turn);

  // replication.cc: a follower's side of the log.
  void handle(const Message& message, Append& append, Turn& turn);
  void handle(const Message& message, Heartbeat& heartbeat, Turn& turn);
  bool parse_entries(const Message& message, const Append& append, Turn& turn);
  void refuse_append(const Message& message, const Append& append, Turn& turn);
  void take_entries(const Append& append, Turn& turn);
  void learn_commit(Index commit);
  void acknowledge(Turn& turn);

  // replication.cc: a leader's side of the log.
  void handle(const Message& message, AppendReply& reply, Turn& turn);
  void handle(const Message& message, HeartbeatReply& reply, Turn& turn);
  Progress* heard_peer(const Message& message, bool damaged, uint64_t incarnation, Turn& turn);
  void refused(Progress& peer, const AppendReply& reply);
  void accepted(Progress& peer, const AppendReply& reply, Turn& turn);
  void start_probing(Progress& peer, Index next);
  void replicate_to(Progress& peer, Turn& turn);
  void send_append(Progress& peer, bool with_entries, Turn& turn,
                   std::span<const Entry> unloaded = {});
  bool may_send_entries(Progress& peer, Instant now) const;
  void send_heartbeat(Progress& peer, Turn& turn);
  void heartbeat(Turn& turn);
  bool window_open(const Progress& peer) const;
  Entry own_entry(EntryKind kind) const;
  void rebuild_progress(Turn& turn);

  // replication.cc: when an entry is committed.
  template <class ValueOf>
  int64_t held_by_majority(int64_t own, ValueOf value_of) const;
  Instant majority_heard_at(Instant now) const;
  uint64_t majority_round() const;
  void advance_commit();
  Index held_without_leader() const;
  bool wants_notice(Progress& peer, Turn& turn) const;

  // early_commit.cc
  Index synced_to_announce(const Progress& peer) const;
  void hear_of_sync(Index leader_synced);
  void commit_early(Turn& turn);
  void hear_follower_synced(const Progress& peer, const HeartbeatReply& reply);
  bool holds_up(const Round& round, const EarlyCommitter& follower) const;
  bool holds_up_reads(const Progress& peer) const;
  bool awaits_early_commit(const Round& round) const;

  // unloaded_entries.cc
  void probe_anew(Progress& peer, Index next);

  // long_work.cc
  void on(PeerBusy&& input, Turn& turn);
  void on(WasBusy&& input, Turn& turn);

  // slow_disks.cc
  bool adapts_to_disks() const { return options_.sync_time_max.ns > 0; }
  void adapt_to_write(Duration took, bool holds_vote, Instant now);
  void cast_vote(ReplicaId candidate, Term in_term, Instant now);
  void await_election(Instant now);
  void resume_election(Turn& turn);
  bool disk_falls_behind(Instant now);

  // slow_links.cc
  void on(SlowLink&& input, Turn& turn);
  void wait_for_leaders_link(const SlowLink& link, Turn& turn);
  static bool link_has_room(const Progress& peer);

  // pacing.cc
  bool in_fastest_majority(const Progress& peer) const;
  Instant paced_until(const Progress& peer, Instant now) const;
  bool limits_copying_to(const Progress& peer) const;
  bool waits_for_copy_rate(Progress& peer, Instant now) const;
  void stand_for_shorter_log(const VoteRequest& request, Turn& turn);

  // read_index.cc
  bool is_majority_with(ReplicaId follower) const;
  void start_round(Turn& turn);
  void ask_everyone();
  void confirm_rounds(Turn& turn);
  void grant(const Read& read, Index index, bool granted, Turn& turn);
  void refuse_reads(Turn& turn);
  void answer_oldest_asked(bool granted, Index index, Turn& turn);
  void ask_leader(Turn& turn);
  void handle(const Message& message, ReadIndexRequest& request, Turn& turn);
  void handle(const Message& message, ReadIndexReply& reply, Turn& turn);

  // membership_change.cc
  const char* why_changes_wait() const;
  void time_lap(Progress& peer, Instant now) const;
  bool has_caught_up(const Progress& peer, Index with) const;
  bool is_fit_to_vote(const Progress& peer) const;
  bool may_be_promoted(const Progress& peer) const;
  ChangeResult check_majority(const Membership& next, Instant now) const;
  bool awaits_its_removal(const Progress& peer) const;
  void forget_removed_peers(Instant now);
  bool turn_away_removed(const Message& message, Turn& turn);
  void hear_of_removal(const Message& message, Turn& turn);

  // replace_replica.cc: wiped replicas are replaced, damaged ones healed.
  void tend_membership(Turn& turn);
  bool replace_member(NodeId node, ReplicaId replica, Turn& turn);
  void learn_replicas(const Membership& next);
  void forget_lost_members(const Membership& before);
  bool promote_learner(Turn& turn);
  void propose_membership(Membership next, Turn& turn);
  void hear_damage(Progress& peer, bool damaged, Turn& turn);
  void propose_healing();
  void heal_if_covered(Turn& turn);

  // snapshot_transfer.cc
  void start_snapshot(Progress& peer, Turn& turn);
  void probe_first_entry(Progress& peer, Turn& turn);
  void read_snapshot(Progress& peer, Turn& turn);
  void retry_snapshot(Progress& peer, Turn& turn);
  void handle(const Message& message, SnapshotReply& reply, Turn& turn);
  void handle(const Message& message, SnapshotChunk& chunk, Turn& turn);
  void answer_snapshot(Index index, uint64_t next_bytes, bool installed, bool refused, Turn& turn);
  bool already_holds(const SnapshotPoint& point) const;

  // election.cc: transfer of leadership.
  void drive_transfer(Turn& turn);
  void handle(const Message& message, TimeoutNow& request, Turn& turn);
  void stand_if_asked(Turn& turn);
  bool holds_back() const { return transfer_ && transfer_->sent; }

  // witness.cc
  bool witness_waits_for(const Progress& peer) const;
  Index held_with_data() const;
  bool reaches_witness(const Progress& peer) const;
  Index witness_limit() const;
  bool may_send_snapshot(const Progress& peer) const;
  void hand_over_to_data(Turn& turn);

  // inspect.cc: the digest.
  void add_durable_state(Digest& digest) const;
  void add_follower_state(Digest& digest) const;
  void add_leader_state(Digest& digest) const;

  void note(Turn& turn, bool warning, std::string text) const;
  Member own_member() const;
  bool leads() const { return role_ == Role::leader; }
  // Heartbeats also repeat a round that was lost.
  bool omits_heartbeats() const { return quiescent_ && rounds_.empty(); }

  Options options_;
  Random random_;
  uint64_t incarnation_ = 0;

  HardState hard_state_;
  // The write that holds the newest hard state; write_number_ + 1: not formed yet
  uint64_t hard_write_ = 0;
  bool hard_dirty_ = false;
  LogMemory log_;
  Index dirty_from_;  // entries from here on are in no write yet; 0: all are
  Index durable_index_;
  uint64_t write_number_ = 0;
  uint64_t durable_number_ = 0;
  std::deque<WriteInFlight> writes_;
  std::deque<DelayedMessage> delayed_messages_;
  SnapshotPoint snapshot_;
  MembershipLog memberships_;
  Index commit_;
  Index emitted_;                                   // committed entries up to here were given out
  std::map<NodeId, ReplicaId> announced_replicas_;  // which replica each node says it holds

  Role role_ = Role::follower;
  Member leader_;  // node 0: not known
  Instant election_deadline_;
  Instant heard_leader_at_ = long_ago;
  LinkExtension leaders_extension_;
  bool leader_down_ = false;  // its connection closed since it was last heard
  bool quiescent_ = false;
  bool reluctant_ = false;
  bool lets_others_stand_ = false;  // it was reluctant when it last heard its leader
  bool told_removed_ = false;
  Index held_with_data_;     // the highest that it has told a witness, or was told as one
  Duration slow_write_;      // what the last write took; 0 if that was too short to matter
  unsigned votes_cast_ = 0;  // since the last commit

  // A candidate's.
  std::vector<std::pair<NodeId, bool>> votes_;
  bool by_transfer_ = false;
  std::vector<std::pair<NodeId, bool>> votes_before_timeout_;  // a pre-candidate's, of this term

  // A follower's, of the current term.
  Index matched_;       // the log is the leader's up to here
  Index acknowledged_;  // and it was told so for what is durable up to here
  bool answer_wanted_ = false;
  uint64_t answer_round_ = 0;
  Index heal_index_;
  std::pair<Term, Index> leader_synced_;  // the highest Append::leader_synced
  std::optional<Index> stand_at_;         // asked to stand for election once the log reaches this
  std::optional<Receiving> receiving_;
  std::vector<Entry> parsed_;  // reused between appends; empty between steps
  std::vector<uint64_t> reads_to_ask_;
  std::deque<AskedReads> reads_asked_;
  uint64_t last_read_request_ = 0;
  Instant ask_again_at_ = Instant::never();

  // A leader's.
  std::map<NodeId, Progress> progress_;
  Index term_start_;  // its first entry
  Instant heartbeat_at_;
  uint64_t round_ = 0;
  Instant round_late_at_ = Instant::never();
  std::vector<Read> reads_waiting_;
  std::deque<Round> rounds_;
  BytePace copy_pace_;
  std::optional<Index> commit_limit_;
  bool allows_early_commits_ = false;
  std::map<ReplicaId, EarlyCommitter> early_committers_;  // also those that are removed meanwhile
  std::optional<Transfer> transfer_;
};

}  // namespace coterie::raft
