// The operator of a trial whose members change (Plan::changes). It sends COTERIE MEMBER to any node
// while faults strike, moves nodes to other addresses, and boots removed nodes with their old data.
// These must hold, besides raft::MembershipInvariants:
//
// - A change that is acknowledged was committed, or the cluster was as asked, while it was under way.
// - No node is added or removed once every request for that has been acknowledged or refused.
// - A node's committed roster never goes back to an older one while it runs.
// - All nodes with data belong to one cluster, and the data of a removed node never get a place in it.
// - A node stops as removed only if its removal is committed. When all is healed, a removed node that
//   can reach a member stops, and from then on it stops even if it reaches nobody.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/raft/membership_invariants.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/peer_addresses.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class FaultInjector;

// Changes nothing if the plan's members stay as they are.
class MemberOperator {
 public:
  using RunUntil = std::function<bool(const std::function<bool()>&, Duration at_most)>;

  // All three outlive it.
  MemberOperator(sim::Simulation& simulation, const Plan& plan, PeerAddresses& addresses);

  // With the flags that the node has now.
  node::NodeOptions prepare(node::NodeOptions options) const;
  // Schedules the changes from now on. `faults` outlives the run. `serving` is told the nodes that
  // clients know: all that have been members.
  void start(const FaultInjector& faults, std::function<void(const std::vector<NodeId>&)> serving);
  // After every event in which these have changed. Returns what is broken.
  std::optional<std::string> look(const std::vector<const raft::Raft*>& machines);
  // Asks for no further change.
  void finish();
  // When all is healed: gives empty disks to the nodes that were added with removed data, and waits
  // until the cluster is settled. Returns what is broken.
  std::optional<std::string> settle(const RunUntil& run_until, Duration patience);
  // The last check: it cuts removed nodes off for good.
  std::optional<std::string> check_removed(const RunUntil& run_until, Duration patience);

  // As committed, in order. All nodes of the plan, if its members do not change.
  std::vector<NodeId> members() const;
  std::vector<NodeId> voters() const;  // with the standbys, which may take their places
  // No change is under way or due, and the committed roster has every member's present address.
  bool settled() const;
  // It runs, knows the committed membership, and votes unless it is a read replica there.
  bool has_its_place(NodeId node) const;
  bool holds_removed_data(NodeId node) const { return removed_data_.contains(node); }
  // It has stopped because it was removed.
  bool explains_stop(NodeId node) const;
  // How many of the node's data directories were removed; and how many of those it has given up.
  uint64_t removals(NodeId node) const { return removals_.count(node); }
  uint64_t removals_behind(NodeId node) const { return removals(node) - removed_data_.count(node); }
  uint64_t acknowledged() const { return acknowledged_; }  // with the moves that were made

 private:
  using Kind = PlannedChange::Kind;
  struct Request {
    PlannedChange change;  // with the node that is meant
    SimClient client;
    int attempts = 0;
    bool open = false;
    bool came_true = false;  // since it was sent
    // Not 0: an attempt got no answer at this version of the roster, and may yet be carried out.
    uint64_t in_doubt_at = 0;
  };

  // member_operator.cc: what the operator does.
  void carry_out(PlannedChange change);
  void send(Request& request);
  void take_answer(Request& request, const workload::Answer& answer);
  void give_empty_disk(NodeId node);
  void tell_of_members(NodeId node);
  void move(const std::map<NodeId, std::string>& addresses);
  NodeId leader() const;

  // member_operator_checks.cc
  void follow_committed();
  void check_was_asked(NodeId node, bool added);
  bool is_as_asked(const PlannedChange& change) const;
  void broken(std::string reason);

  sim::Simulation& simulation_;
  const Plan& plan_;
  PeerAddresses& addresses_;
  const FaultInjector* faults_ = nullptr;
  std::function<void(const std::vector<NodeId>&)> serving_;
  raft::MembershipInvariants invariants_;
  raft::Membership committed_;  // when it was last looked at
  node::Roster roster_;         // in it
  ClusterId cluster_;
  Term newest_term_;
  std::deque<Request> requests_;
  std::map<NodeId, const Request*> last_request_;  // only this one is tried again
  std::set<NodeId> known_to_clients_;
  std::set<NodeId> emptied_;       // they have been given --join in place of --cluster
  std::set<NodeId> removed_data_;  // they still have the disk with which they were removed
  std::multiset<NodeId> removals_;
  std::map<std::pair<NodeId, uint64_t>, uint64_t> roster_versions_;  // by incarnation
  uint64_t moves_ = 0;
  uint64_t acknowledged_ = 0;
  bool finished_ = false;
  bool all_healed_ = false;
  std::optional<std::string> broken_;
};

}  // namespace coterie::trial
