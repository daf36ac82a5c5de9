// Carries out what COTERIE MEMBER asks for. Any node takes such a request and puts it to the leader
// again and again, until the leader finds the committed roster to be as asked, or refuses. So the
// leader keeps nothing about requests, and a change of leader needs no care. A request names the
// version of the roster that its sender knows, so a delayed copy cannot undo a later change. But the
// leader may refuse one copy and accept the next, so a refusal counts only when all are answered.
//
// The leader also keeps the roster up to date by itself: it adds the nodes of a longer --cluster,
// and takes over the address of a node that has moved.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/node/group/members.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/replica.h"

namespace coterie::node {

class MemberChanges {
 public:
  struct Options {
    NodeId node;
    ClusterId cluster;
    std::string peer_address = {};  // both as in NodeOptions
    std::string default_peer_address = {};
    Duration request_timeout = seconds(10);
    Duration election_patience = seconds(2);  // without a leader for so long, a request fails
    // Asked again and again before the leader removes a node, until it is true.
    std::function<bool(NodeId)> is_ready_to_leave = {};
  };
  // `io`, `members` and `replica` outlive it.
  MemberChanges(GroupIo& io, Members& members, Replica& replica, Options options)
      : io_(io), members_(members), replica_(replica), options_(std::move(options)) {}

  // See Administration::change_members.
  void ask(Ticket ticket, const MemberChange& change);
  void on_request(NodeId from, const MemberRequest& request);
  void on_reply(const MemberReply& reply);
  // Of a node that is not barred, or of this one.
  void tend(const Hello& hello);

  // Before the replica's end of the turn.
  void end_turn();
  Instant next_deadline() const;
  bool idle() const { return open_.empty(); }
  // Appends the replies that are ready.
  void take_answers(std::vector<std::pair<Ticket, Response>>& answers);

 private:
  struct Open {
    MemberChange change;
    Instant asked_at;
    Instant ask_at;
    Instant leader_seen_at;
    uint64_t round = 0;  // Freshness::next_round when it was asked
    // Once a change of one step is accepted, its copies keep naming that version of the roster.
    // Otherwise two opposite requests would undo each other again and again.
    std::optional<uint64_t> accepted_at = {};
    Instant sent_at = {};
    int unanswered = 0;  // copies that a leader may still accept
    bool sent = false;
    bool changed = false;                        // a leader has accepted it
    std::string reason = {};                     // why the leader last made it wait
    std::optional<MemberReply> conclusion = {};  // the last word
  };
  // A change for Raft with the roster that goes with it. None: the cluster is as asked.
  using Plan = std::optional<raft::MembershipChange>;

  bool has_addresses() const { return io_.links() != nullptr; }
  bool may_be_outdated(const Open& open);
  void send_copy(Ticket ticket, Open& open, NodeId leader, Instant now);
  // True if it is answered.
  bool drive(Ticket ticket, Open& open, Instant now);
  static void take_reply(Open& open, const MemberReply& reply);
  MemberReply decide(const MemberRequest& request);
  Roster next_roster() const;
  Result<Plan> plan(const MemberChange& change);
  Result<Plan> plan_add(const MemberChange& change, Roster next);
  Result<void> open_peer_port(const MemberChange& change, Seat& own);
  void add_named_witness(NodeId node);
  void record(NodeId node, const std::string& stated);

  GroupIo& io_;
  Members& members_;
  Replica& replica_;
  const Options options_;
  std::map<Ticket, Open> open_;
  // What the nodes have said of their addresses before there was a roster.
  Members::Addresses stated_{{options_.node, options_.peer_address}};
  std::map<NodeId, Instant> backlog_until_;  // these nodes have writes of EVENTUAL to deliver
  std::map<NodeId, std::string> witness_refusals_;  // the last one that was logged
  std::vector<std::pair<Ticket, Response>> answers_;
};

}  // namespace coterie::node
