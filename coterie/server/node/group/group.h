// A Group is one node's part in one Raft group: its log, its peers, the list of members and, once it is
// enrolled (enrollment.h), its Replica with the state. Every node has the control group
// (control/control_group.h), and in a sharded cluster also data groups (shard/groups/data_group.h).
//
// A group is sealed: it takes requests, orders and frames, and whatever it returns of its replica is a
// value. Only tests and the simulator look inside (node/testing/inspect.h).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/node/group/claims.h"
#include "coterie/server/node/group/disk_watch.h"
#include "coterie/server/node/group/divergence.h"
#include "coterie/server/node/group/early_requests.h"
#include "coterie/server/node/group/enrollment.h"
#include "coterie/server/node/group/erasure.h"
#include "coterie/server/node/group/group_messages.h"
#include "coterie/server/node/group/member_changes.h"
#include "coterie/server/node/messages/group_port.h"
#include "coterie/server/state/defragmenter.h"

namespace coterie::node {

class Group : public GroupPort {
 public:
  using Answers = std::vector<std::pair<Ticket, Response>>;

  // GroupPort
  void submit(const GroupRequest& request) final;
  std::string refusal() const final;
  void cancel(Ticket ticket) override;
  bool unblock(Ticket ticket) override;
  std::optional<Recalled> recall(Ticket ticket) final;
  bool logs_reads() const final { return !replica_ || replica_->logs_reads(); }
  std::optional<uint64_t> estimate_reply(const GroupRequest& read,
                                         uint64_t written_bytes) const final;
  Ticket ticket_of(uint64_t number) const final { return replica_->session().ticket_of(number); }
  uint64_t pending_bytes() const final;
  // It may have been removed without knowing it, and so refuses stale reads.
  bool doubts_membership() const { return !refusal_in_doubt({}).empty(); }

  // As submit(), with the next ticket.
  Ticket write(const state::CommandDefinition& definition, uint8_t db,
               std::span<const std::string_view> args, state::Caller caller = {});
  Ticket read(const state::CommandDefinition& definition, uint8_t db,
              std::span<const std::string_view> args, bool stale, state::Caller caller = {},
              uint64_t connection = 0);
  std::optional<Ticket> save();                       // as in Durability
  Ticket change_members(const MemberChange& change);  // as in Administration
  bool transfer_leadership(NodeId to);                // likewise
  void obey(const GroupOrder& order);

  // REQUIRES of these five: summary().has_keys. A step returns true when its pass has ended.
  bool defragment_step(Allocator& allocator, size_t pieces);
  void defragment_keys(Allocator& allocator);
  Reply speculate(const state::Speculate& request) const;  // as State::speculate
  FrozenCopies::Handle add_frozen_copy(FrozenCopies::Use use, std::function<void()> drop);
  bool owns(const state::Keyspace& keys) const;
  // REQUIRES of these five: is_enrolled(). As in BackupLog and PeerProgress.
  LogPosition position() const { return replica_->backup_log().position(); }
  void read_entries(Index first, Index last,
                    const std::function<void(const Result<LogPiece>&)>& done);
  PeerProgress::Committed last_applied() const { return replica_->last_applied(); }
  ReplicaCount count_replicas(const PeerProgress::Committed& entry, bool synced) const;
  ReplicaCount poll_replicas(const PeerProgress::Committed& entry, const ReplicasWanted& wanted);

  void on_frame(NodeId from, const Payload& frame);
  virtual void on_link(NodeId peer, world::LinkChange change);
  // `delivered_up_to`: as in raft::SlowLink.
  virtual void on_slow_link(NodeId node, WallTime delivered_up_to);
  Instant wakes_at() const { return wakes_at_; }  // its next turn is due

  // Where a node of the cluster has said that the members are. This one may be among them.
  void suggest_peers(std::map<NodeId, std::string> addresses);
  virtual void set_parameters(const NodeParameters& parameters);
  // Files that are not under the current one of these keys are replaced from now on. REQUIRES: the
  // node was started with a keyring, and `keys` is not null
  virtual void set_keys(const std::shared_ptr<const store::Keyring>& keys);
  // As Erasure::ask, done_ms and waits_for. The first returns whether the group needs a turn for it.
  bool erase(int64_t request_ms) {
    erasure_.ask(request_ms);
    return erasure_.has_work();
  }
  int64_t erased_ms() const;
  std::string_view erasure_waits_for() const { return erasure_.waits_for(); }
  void set_ceiling_of_node(NodeCeiling ceiling);  // its limit of memory has changed
  // From now on published messages go there, and not to the clients.
  using MessageTaker = std::function<void(const state::Published&, Index entry,
                                          const std::vector<state::MessageMark>& follows)>;
  void divert_messages(MessageTaker to) { diverted_ = std::move(to); }
  // At any moment: hands leadership over, waits (bounded) for what is under way, ends
  // the log cleanly; then calls done. Once.
  virtual void shut_down(std::function<void()> done);
  // After it: waits for nobody any more, only for the disk.
  void hurry();
  virtual bool has_ended() const { return has_ended_; }

  // As in NodeView.
  const Catalog* catalog() const { return replica_ ? &replica_->catalog() : nullptr; }
  StateSummary summary() const {
    return replica_ ? summary_of(replica_->state().data()) : StateSummary();
  }
  StateSnapshot snapshot() const { return replica_ ? snapshot_of(replica_->state()) : nullptr; }
  bool is_out_of_memory() const { return replica_ && is_above_limit(replica_->state().data()); }
  Freshness freshness() const {
    return replica_ ? replica_->freshness() : Freshness{.next_round = 1};
  }
  Now now() const { return io_.now(); }
  ClusterId cluster() const { return enrollment_->identity().cluster; }
  ClusterSize cluster_size() const { return size_; }
  NodeId leader() const;
  // The link to it is up, and it has spoken within the last seconds. True of this node itself.
  bool reaches(NodeId node) const;
  virtual NodeStatus status() const;

  bool is_enrolled() const { return replica_ != nullptr; }
  ConsensusReport consensus() const;
  MembershipReport membership() const;
  MemoryReport memory() const;
  MemoryPressure pressure() const { return replica_ ? replica_->pressure() : MemoryPressure::none; }
  // The feature level that all members know. 0: it is not enrolled.
  uint16_t agreed_level() const { return replica_ ? replica_->levels().agreed() : 0; }
  size_t majority() const { return replica_ ? replica_->last_applied().majority : 0; }
  const NodeOptions& options() const { return options_; }
  const NodeParameters& parameters() const { return parameters_; }
  Duration election_timeout() const { return options_.replica.raft.election_timeout_min; }
  const Roster& roster() const { return members_->committed(); }
  ClusterId belongs_to() const { return enrollment_->belongs_to(); }
  // Why linearizable reads cannot be served now; empty: they can.
  std::string not_ready_reason() const;
  std::string own_trouble() const;  // those of the reasons that do not concern the majority
  // Whether `coterie recover` has made this group from the one with that identity.
  bool replaces(ClusterId identity) const { return enrollment_->replaces(identity); }
  // Applies the log as far as an earlier run knew it to be committed, without waiting for a leader.
  // Before the first turn.
  void apply_known_commits();
  // Stops the process, as misplaced().
  void stop_as_misplaced(const std::string& reason);
  // It knows that the group has removed this node, and serves nobody.
  bool removed() const { return removed_; }
  bool is_witness() const { return options_.replica.raft.witness; }
  bool has(Feature feature) const { return replica_ && replica_->state().has(feature); }
  bool is_quiescent() const { return replica_ && replica_->raft().is_quiescent(); }
  NodeId witness() const { return replica_ ? replica_->raft().membership().witness() : NodeId(); }
  bool has_diverged() const { return !divergence_.refusal().empty(); }
  bool doubts_data() const { return has_diverged() || !divergence_.dispute().empty(); }
  bool disk_is_full() const { return disks_.space().full; }
  Duration recent_sync() const { return log_.recent_sync(); }
  // It has stopped the process because its files belong to another cluster than the others', or hold
  // committed entries that their leader lacks.
  bool misplaced() const { return misplaced_; }
  // It has stopped the process because its files went back in time. When it is started again it gives
  // its replica up and joins as a new one.
  bool rejoins() const { return history_->stopped_to_rejoin(); }
  // It is alone, and is empty or has founded its cluster that way. Once false, it stays so.
  bool may_be_claimed() const;
  // It has stopped the process, so that its files are set aside and it joins the cluster that claims it.
  bool yields() const { return claims_.have_majority(); }
  // Not 0: it has stopped the process, because it is empty and lacks these safeguards of a peer.
  uint32_t lacked_safeguards() const { return lacked_safeguards_; }

 protected:
  // `sink` hears what the replica publishes and executes. It and `tickets` outlive the group.
  Group(GroupIo io, NodeOptions options, ClientSink& sink, Tickets& tickets);
  Replica* replica() const { return replica_.get(); }  // nullptr: it is not enrolled yet
  // Reads the files; before all else. Errors tell the user what to do.
  Result<void> open();

  // The steps that end a turn, in their order. This node neither founds the group at a feature level
  // above `level_limit`, nor raises it to one.
  void run_replica(uint16_t level_limit = UINT16_MAX);
  void talk_to_peers();
  Answers take_answers();
  void finish_turn();

  // What the control group adds, because it speaks for the whole node.
  virtual Hello own_hello() const;
  virtual void on_peer_hello(const Hello& /*hello*/) {}  // of a peer in this cluster
  virtual void on_node_message(NodeId /*from*/, NodeMessage& /*message*/) {
  }  // one that no group knows
  virtual void forget_peer(NodeId peer);
  virtual void update_links() {}  // the members have changed
  virtual void start_replica(store::Recovery&& recovery, std::optional<LoadedSnapshot>&& snapshot,
                             const BootstrapRecord& record);
  virtual bool is_drained(NodeId /*node*/) const { return false; }
  virtual NodeId successor() const { return {}; }  // of this leader; 0: Raft may choose
  virtual bool is_ready_to_leave(NodeId /*node*/) { return true; }
  virtual void on_removed() {}
  // With each Hello of a peer whose group replaces this one.
  virtual void on_successor(NodeId /*from*/, const BootstrapRecord& /*record*/) {}
  // Asked in each turn of the shutdown until it is true. `late`: the time for waiting is over.
  virtual bool may_close(bool late);

  Ticket refuse(std::string_view error) { return refuse(tickets_.take(), error); }
  Ticket refuse(Ticket ticket, std::string_view error);
  bool serves_clients() const {
    return !is_witness() && !doubts_data() && !removed_ && !claims_.cluster();
  }
  // Empty: it is sure enough to be a member. `outcome` says what has not happened.
  std::string refusal_in_doubt(const std::string& outcome) const;
  void on_busy(NodeId from, const Busy& busy);
  // Gives this replica up, which takes a restart, and then waits to be taken in by that group.
  void join_successor(const BootstrapRecord& record);
  void say_hello_soon() { hello_at_ = {0}; }
  // Returns digest_of_news() of its Hello, and says that soon if it is not `told`. REQUIRES: replica_
  uint64_t refresh_hello(uint64_t told);
  // Before finish_turn(). A quiescent group says Hello only when it has news. REQUIRES: replica_
  void set_quiescent(bool quiescent, Instant now);
  bool awake() const;
  bool same_cluster(NodeId from) const;
  bool is_stopping() const { return closing_ || shut_down_done_; }

  GroupIo io_;
  NodeOptions options_;
  uint64_t whole_ceiling_ = options_.replica.memory_ceiling;  // of all groups of the node
  NodeParameters parameters_;
  ClientSink& sink_;
  Tickets& tickets_;
  MessageTaker diverted_;
  store::Log log_;
  std::shared_ptr<Tiering> tiering_ = make_tiering(io_, log_, options_.replica);
  PeerTable peers_;
  DiskWatch disks_{io_, log_, peers_, election_timeout()};
  Erasure erasure_{io_};
  std::optional<Members> members_;  // from open() on
  std::unique_ptr<Replica> replica_;
  std::optional<MemberChanges> member_changes_;  // with the replica
  Instant wakes_at_ = Instant::never();
  bool closing_ = false;  // the log is being closed

 private:
  friend Replica* inspect(const Group* group);

  // group.cc
  void publish(const state::Published& message);
  void ask_early_requests();
  Now time_of_requests();
  void compare_replicas();
  void extend_for_own_work();
  bool has_successor() const;
  bool has_checked_files();

  // group_peers.cc
  void on_message(NodeId from, NodeMessage&& message);
  void on_hello(NodeId from, const Hello& hello);
  void on_hello_of_other_cluster(Peer& peer, const Hello& hello);
  void say_hello(NodeId to);
  void say_hello_to_all();
  bool introduces_itself() const { return !closing_ && enrollment_->is_durable(); }
  bool silent(const Peer& peer) const {
    return peer.is_silent(now().monotonic, election_timeout());
  }
  void stop_if_misplaced();
  bool stops_for(const std::optional<std::string>& conflict);
  bool admits(Peer& peer);
  void stop_if_of_wrong_kind();
  bool is_recent_enough(const Hello& hello);
  bool welcomes(NodeId from, const Hello& hello);
  bool safeguards_fit(Peer& peer, const Hello& hello);
  void on_notice(NodeId from, const Roster& roster);
  void on_claim(NodeId from, const Roster& roster);
  void send_notice(NodeId to);
  void follow_members();
  void update_peers();
  void tend_members();

  // group_status.cc
  std::string role_text() const;
  std::string why_reads_wait() const;

  std::optional<DirectoryHistory> history_;  // both from open() on
  std::optional<Enrollment> enrollment_;
  ClusterSize size_{options_.named.size() + (options_.joins ? 1 : 0), options_.joins};
  uint64_t told_roster_version_ = 0;  // in the last Hellos
  Claims claims_{options_.node};
  ClusterId ignored_claim_;  // the last one that was logged
  Instant found_from_ = io_.now().monotonic + options_.claim_patience.value_or(Duration());
  uint32_t lacked_safeguards_ = 0;
  bool removed_ = false;
  std::optional<Now> first_request_at_;  // of this turn
  EarlyRequests early_{
      options_.replica.request_timeout};  // what is asked before there is a replica
  Divergence divergence_{io_,
                         {.node = options_.node,
                          .nodes = options_.named.size(),
                          .feature_level = options_.replica.feature_level,
                          .fingerprint = options_.fingerprint,
                          .accepts_differences = options_.accepts_differences}};
  Answers refused_;          // in this turn
  Instant hand_over_at_{0};  // the next attempt of a diverged leader
  Instant hello_at_{0};
  uint64_t replicas_of_node_ = 1;
  state::Defragmenter defragmenter_;
  bool misplaced_ = false;
  bool has_ended_ = false;
  bool hurried_ = false;
  std::function<void()> shut_down_done_;
  Instant shut_down_by_;
};

// The groups of a node. An unsharded cluster has only the control group.
using GroupMap = std::map<GroupId, std::unique_ptr<Group>>;

}  // namespace coterie::node
