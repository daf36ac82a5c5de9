// The control group has every node of the cluster as a member, and holds all data until the cluster is
// sharded. So it also does what concerns the node as a whole: it stores the addresses of the peers, follows
// zones and drains, carries questions between the nodes, and delivers the writes of EVENTUAL.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/node/control/questions.h"
#include "coterie/server/node/control/zones.h"
#include "coterie/server/node/eventual/eventual_writes.h"
#include "coterie/server/node/eventual/removal_notices.h"
#include "coterie/server/node/group/group.h"
#include "coterie/server/node/messages/eventual_gateway.h"

namespace coterie::node {

struct VoterCandidate;

class ControlGroup final : public Group, public EventualGateway {
 public:
  // Reads the directory. Errors tell the user what to do (another node's directory, an unknown
  // format ...). All references outlive the group.
  static Result<std::unique_ptr<ControlGroup>> start(world::World& world, NodeOptions options,
                                                     ClientSink& clients, Tickets& tickets);

  // A turn ends with these two. In between, the caller delivers the answers.
  Answers run_turn();
  void end_turn();

  Ticket write_eventually(const state::CommandDefinition& definition, uint8_t db,
                          std::span<const std::string_view> args, state::Caller caller,
                          std::string_view user) override;
  Ticket await_eventual(std::optional<Duration> timeout) override;
  EventualWrites& eventual_writes() { return eventual_; }

  // As in the interfaces of messages/interfaces.h.
  Ticket ask_others(const std::vector<std::string>& words, Duration timeout);
  size_t others_in_touch(std::optional<Duration> timeout) const {
    return questions_.peers_in_touch(timeout);
  }
  std::function<void(Payload)> defer_answer() { return questions_.defer_answer(); }
  std::optional<Duration> drain_grace() const { return zones_.grace(); }

  void cancel(Ticket ticket) override;
  bool unblock(Ticket ticket) override;
  void on_link(NodeId peer, world::LinkChange change) override;
  void set_keys(const std::shared_ptr<const store::Keyring>& keys) override;
  void shut_down(std::function<void()> done) override;
  NodeStatus status() const override;
  bool is_drained(NodeId node) const override { return zones_.is_drained(node); }
  bool gives_way(NodeId node, NodeId other) const { return zones_.gives_way(node, other); }

  // The addresses by which others should know this node, once its listeners have their ports.
  void set_addresses(std::string resp, std::string http, uint16_t cluster_port = 0);
  void set_safeguards(const NodeSafeguards& safeguards);
  // Why clients should be sent to other nodes, even if this one is ready; empty: they need not.
  std::string drain_reason() const { return zones_.drain_reason(replica()); }
  std::string removal_message() const;
  bool is_peer(NodeId node) const;  // it has been heard, and is in this cluster
  std::vector<NodeId> peers() const;
  // Its latest. nullptr: it has not been heard, or is of another cluster.
  const Hello* hello_of(NodeId node) const {
    return same_cluster(node) ? &peers_.at(node).hello : nullptr;
  }
  // Of all its groups together, for this node or a peer. 0: it is not known.
  uint64_t memory_ceiling_of(NodeId node) const;

  // The last request for an erasure that this node has finished, with all its groups.
  void tell_erased(int64_t request_ms);
  int64_t told_erased_ms() const { return erased_ms_of_node_; }
  struct MemberErasure {
    NodeId node;
    int64_t erased_ms = 0;  // as it has last told
    bool answers = false;
  };
  std::vector<MemberErasure> erasures() const;  // of all members

  // The cluster is sharded, and ordinary requests need only the data groups.
  bool is_off_the_request_path() const;
  // A few times a second, before its turn. As the leader, it takes the next step of control_voters.h.
  void tend_voters();

 private:
  ControlGroup(world::World& world, NodeOptions options, ClientSink& clients, Tickets& tickets);

  Hello own_hello() const override;
  void on_peer_hello(const Hello& hello) override;
  void on_node_message(NodeId from, NodeMessage& message) override;
  void forget_peer(NodeId peer) override;
  void update_links() override;
  void start_replica(store::Recovery&& recovery, std::optional<LoadedSnapshot>&& snapshot,
                     const BootstrapRecord& record) override;
  NodeId successor() const override { return zones_.successor(replica_->raft()); }
  bool is_ready_to_leave(NodeId node) override { return notices_.is_ready_to_leave(node); }
  void on_removed() override;
  void on_successor(NodeId from, const BootstrapRecord& record) override;
  bool may_close(bool late) override;

  void listen_for_peers();
  VoterCandidate candidate_of(const MemberStatus& member) const;

  EventualWrites eventual_;
  RemovalNotices notices_;
  Questions questions_;
  Zones zones_;
  int64_t erased_ms_of_node_ = 0;
  bool leaving_ = false;
  Instant successor_heard_at_{INT64_MIN / 2};
  Instant follow_successor_at_ = Instant::never();
};

}  // namespace coterie::node
