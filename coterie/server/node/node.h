// A Node is one process of a cluster: its identity, its disk, its links to the named peers, and its
// replicas. Clients' connections reach it through the Gateway. It starts in steps: it reads its
// directory; an empty one gets a new replica identity, synced before it is sent to anyone; a
// cluster is bootstrapped or this replica is taken into one (bootstrap.h); then its replica starts.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/log/log.h"
#include "coterie/server/node/bootstrap.h"
#include "coterie/server/node/directory_history.h"
#include "coterie/server/node/disk_full_log.h"
#include "coterie/server/node/divergence.h"
#include "coterie/server/node/early_requests.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/questions.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

class EventualWrites;
class Sites;  // sites.h
class MemberChanges;
class Members;

struct NodeOptions {
  NodeId node{1};
  std::map<NodeId, std::string> named;  // --cluster: this node and others, with peer addresses
  // As this node's settings state it. Empty: it listens where the roster says, once there is one,
  // or else at the default, if that is not empty.
  std::string peer_address;
  std::string default_peer_address;
  bool joins = false;  // it waits to be added to a cluster, and never founds one alone
  // Is to call shut_down(). Empty: the node does that itself, and then stops its world.
  std::function<void()> on_removed;
  std::string resp_address;  // where this node serves clients, as others should know it
  std::string http_address;
  int64_t process_id = 0;
  std::function<MemoryUse()> memory_use;  // of the process; empty: there is none
  store::LogOptions log;
  ReplicaOptions replica;  // its raft.group, node, replica and seed are filled in here
  Duration hello_interval = seconds(1);
  uint64_t fingerprint = 0;    // state::behaviour_fingerprint(); 0: none is compared
  std::string zone;            // empty: it has none
  GroupId group = only_group;  // another one: this is a replica of a data group (server/shard)
  uint16_t cluster_port = 0;   // as in MemberStatus
  bool may_found = true;       // false: its group exists, even if all named nodes are empty
};

class Node : public world::Process, public Gateway {
 public:
  // Reads the directory. Errors tell the user what to do (another node's directory, an unknown
  // format ...). `world` and `sink` outlive the node.
  static Result<std::unique_ptr<Node>> start(world::World& world, NodeOptions options,
                                             ClientSink& sink);
  ~Node() override;

  // world::Process
  void on_frame(NodeId from, Payload frame) override;
  void on_link(NodeId peer, world::LinkChange change) override;
  void on_wake() override {}
  void end_turn() override;

  // Gateway
  Ticket write(const state::CommandDefinition& definition, uint8_t db,
               std::span<const std::string_view> args, state::Caller caller = {}) override;
  Ticket read(const state::CommandDefinition& definition, uint8_t db,
              std::span<const std::string_view> args, bool stale,
              state::Caller caller = {}) override;
  Ticket write_eventually(const state::CommandDefinition& definition, uint8_t db,
                          std::span<const std::string_view> args, state::Caller caller,
                          std::string_view user) override;
  Ticket await_eventual(std::optional<Duration> timeout) override;
  void set_parameters(const NodeParameters& parameters) override;
  void cancel(Ticket ticket) override;
  bool unblock(Ticket ticket) override;
  std::optional<Ticket> save() override;
  Ticket read_backup(uint64_t reader, const BackupRequest& request) override;
  void end_backup(uint64_t reader) override;
  Ticket ticket_of(uint64_t number) const override { return replica_->session().ticket_of(number); }
  uint64_t pending_bytes() const override;
  size_t arguments_max() const override;
  const state::State* local_state() const override {
    return replica_ ? &replica_->state() : nullptr;
  }
  Freshness freshness() const override {
    return replica_ ? replica_->freshness() : Freshness{.next_round = 1};
  }
  Now now() const override { return world_.now(); }
  ClusterId cluster() const override { return identity_.cluster; }
  std::optional<Duration> drain_grace() const override;
  NodeStatus status() const override;
  std::optional<uint64_t> state_digest() const override;
  Ticket ask_others(const std::vector<std::string>& words, Duration timeout) override;
  Reply copies(bool synced) const override;
  Ticket await_copies(const CopiesWanted& wanted) override;
  NodeId leader() const override;
  bool transfer_leadership(NodeId to) override;
  Ticket change_members(const MemberChange& change) override;
  ClusterSize cluster_size() const override { return size_; }

  // Where a node of the cluster has said that the members are. This one may be among them.
  void suggest_peers(std::map<NodeId, std::string> addresses);
  // Zero: the directory is empty, and no cluster has taken this node in yet.
  ClusterId belongs_to() const { return identity_.cluster ? identity_.cluster : former_; }
  // It knows that it was removed from its cluster. It serves nobody, and is about to stop.
  bool removed() const { return removed_; }
  std::string removal_message() const;
  const Roster& roster() const;  // the newest committed one that it knows

  // At any moment: hands leadership over, waits (bounded) for what is under way, ends
  // the log cleanly; then calls done. Once.
  void shut_down(std::function<void()> done);
  // After it: waits for nobody any more, only for the disk.
  void hurry();

  // The addresses by which others should know this node, once its listeners have their ports.
  void set_addresses(std::string resp, std::string http, uint16_t cluster_port = 0);

  // Files that are not under the current one of these keys are replaced from now on. REQUIRES: the
  // node was started with a keyring, and `keys` is not null
  void set_keys(std::shared_ptr<const store::Keyring> keys);

  // Why linearizable reads cannot be served now; empty: they can.
  std::string not_ready_reason() const;
  // Why clients should be sent to other nodes even so; empty: they need not.
  std::string drain_reason() const;

  // It was stopped because its directory belongs to another cluster than the others are, or holds
  // committed entries that their leader lacks.
  bool misplaced() const { return misplaced_; }
  // It was stopped because its directory went back in time. When it is started again it gives its
  // replica up and joins as a new one.
  bool rejoins() const { return history_ && history_->stopped_to_rejoin(); }

  // Of all its groups together, for this node or a peer. 0: it is not known.
  uint64_t memory_ceiling_of(NodeId node) const;

  const Replica* replica() const { return replica_.get(); }  // nullptr: not in a cluster yet
  // For a request that the caller answers itself, among those of this node.
  Ticket take_ticket() { return next_ticket_++; }

  // For a process that runs several nodes, one for each of its groups (server/shard).
  Instant wakes_at() const { return wakes_at_; }  // as it has last told its world
  bool is_peer(NodeId node) const;                // it has been heard, and is in this cluster
  std::vector<NodeId> peers() const;
  bool is_drained(NodeId node) const;
  bool changes_members() const;  // a change_members() is not answered yet
  bool has_diverged() const { return !divergence_.refusal().empty(); }
  bool disk_is_full() const { return room_.full; }
  Duration recent_sync() const;         // as Log::recent_sync()
  void excuse_requests(Duration time);  // as Replica::excuse_requests()
  void set_memory_ceiling(uint64_t bytes);
  void divide_memory_ceilings(uint64_t divisor);  // those of all nodes, while this one leads
  void set_reluctant(bool reluctant);             // see raft::Raft
  void set_copy_rate(uint64_t bytes_per_second);  // see Replica
  // That process is busy, and has said so only to the control group.
  void on_peer_busy(NodeId from);
  // Blocks of a remote session. REQUIRES: replica() != nullptr
  void forward(NodeId from, Forward&& blocks) { replica_->on_forward(from, std::move(blocks)); }

 private:
  enum class Phase { clearing, empty, given_up, bootstrap, running, closing };
  struct Peer {
    Hello hello;
    bool heard = false;
    Instant heard_at;
    bool linked = false;                   // our link to it is up
    bool warned = false;                   // of another cluster or a second holder of its id
    Instant redial_at = Instant::never();  // if what answers at its address stays silent
  };

  Node(world::World& world, NodeOptions options, ClientSink& sink);
  Result<void> open();
  void begin_empty();
  void give_up(ClusterId former, const std::string& why);
  void write_empty_identity();
  void adopt(const BootstrapRecord& record);
  void bootstrapped();
  void start_replica(store::Recovery&& recovery, std::optional<LoadedSnapshot>&& snapshot,
                     const BootstrapRecord& record);
  std::unique_ptr<store::Log> make_log();
  void on_hello(NodeId from, const Hello& hello);
  void on_message(NodeId from, NodeMessage&& message);
  void on_busy(NodeId from, const Busy& busy);
  bool is_data_group() const { return options_.group != only_group; }
  bool silent(const Peer& peer) const;
  void try_bootstrap();
  Hello own_hello() const;
  void say_hello(NodeId to);
  void say_hello_to_all();
  bool awake() const;
  bool introduces_itself() const;
  bool same_cluster(NodeId from) const;
  void stop_if_misplaced();
  bool stops_for(const std::optional<std::string>& conflict);
  bool was_busy() const { return replica_ && replica_->was_busy(); }
  void excuse_own_work();
  Duration in_proportion(Duration usual) const;
  void compare_replicas();
  Ticket refuse_diverged();
  void deliver_answers();
  Now time_of_requests();
  void drive_shut_down();
  void ask_early_requests();
  void set_wake();
  std::string role_text() const;

  // node_disks.cc
  void check_own_disk();
  void check_disks();
  DiskRoom room_of_majority() const;
  NodeId successor_with_room() const;
  std::string_view recovery_refusal() const;  // empty unless the recovery waits for room
  Ticket refuse_in_recovery();

  // node_members.cc
  bool welcomes(NodeId from, const Hello& hello);
  void on_notice(NodeId from, const Roster& roster);
  void send_notice(NodeId to);
  void follow_members();
  void update_peers();
  void forget_peer(NodeId peer);
  void listen_for_peers();
  void tend_members();
  void leave_cluster();
  Ticket refuse_removed();
  bool has_successor() const;
  std::string waiting_for_cluster() const;

  world::World& world_;
  NodeOptions options_;
  const uint64_t first_ceiling_ = options_.replica.memory_ceiling;
  ClientSink& sink_;
  Phase phase_ = Phase::empty;
  std::unique_ptr<store::Log> log_;
  std::optional<DirectoryHistory> history_;  // from open() on
  store::ReplicaIdentity identity_;
  ClusterId former_;  // whose data a directory holds that was given up
  std::unique_ptr<Bootstrap> bootstrap_;
  std::unique_ptr<Replica> replica_;
  std::unique_ptr<Members> members_;               // from open() on
  std::unique_ptr<MemberChanges> member_changes_;  // with the replica
  ClusterSize size_{options_.named.size() + (options_.joins ? 1 : 0), options_.joins};
  uint64_t told_roster_version_ = 0;  // in the last Hellos
  ClusterId claimed_by_;              // another cluster that has a seat for this node
  bool removed_ = false;
  bool leaving_ = false;
  std::map<NodeId, Peer> peers_;
  Ticket next_ticket_ = 1;
  NodeParameters parameters_;
  std::unique_ptr<EventualWrites> eventual_;
  std::optional<Now> first_request_at_;  // of this turn
  EarlyRequests early_;                  // what is asked before there is a replica
  Questions questions_{world_, sink_};
  std::unique_ptr<Sites> sites_;
  Divergence divergence_{world_,
                         {.node = options_.node,
                          .nodes = options_.named.size(),
                          .feature_level = options_.replica.feature_level,
                          .fingerprint = options_.fingerprint}};
  std::vector<std::pair<Ticket, Reply>> refused_;  // because of it, in this turn
  Instant hand_over_at_{0};                        // the next attempt of a diverged leader
  Instant hello_at_{0};
  Instant wakes_at_ = Instant::never();
  DiskRoom room_;                                  // of its own disk
  Instant leave_full_disk_at_ = Instant::never();  // when this leader next tries to hand over
  DiskFullLog disk_full_log_;
  bool misplaced_ = false;
  std::function<void()> shut_down_done_;
  Instant shut_down_by_;
};

}  // namespace coterie::node
