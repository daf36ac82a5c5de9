// Replicated groups in a message simulator, for tests and labs: disks outlive crashes, and what
// ledgers and clients see is kept for the checkers. Group 1 has the first nodes, group 2 the next.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "coterie/course/algorithms/commit/replicated.h"
#include "coterie/tools/checker/atomicity.h"
#include "coterie/tools/checker/external_consistency.h"
#include "coterie/tools/sim/message_simulator.h"

extern template class coterie::sim::MessageSimulator<coterie::commit::Replica>;

namespace coterie::commit {

struct GroupClusterOptions {
  uint64_t groups = 3;
  uint64_t replicas = 3;        // of each
  ReplicaOptions replica = {};  // self, group, groups and seed are set for each
  sim::MessageSimulatorOptions network = {};
};

class GroupCluster {
 public:
  // All that is known of one transaction or read.
  struct Observed {
    checker::CommitHistory votes;         // the sites are groups; 0 is the client
    checker::StampedTransaction stamped;  // its timestamp is 0 unless it has committed
    std::optional<Replica::Answer> answer;
    bool refused = false;
  };

  // Runs until every group has a leader. REQUIRES: the network allows that
  explicit GroupCluster(const GroupClusterOptions& options);

  sim::MessageSimulator<Replica>& world() { return world_; }
  GroupId group_of(NodeId node) const { return GroupId((node.value - 1) / options_.replicas + 1); }
  NodeId leader(GroupId group) const;  // the first that takes itself for it; 0: none

  void submit(const Transaction& transaction);  // lost if its coordinator has no leader
  void read(NodeId node, TransactionId id);
  // Runs until the client has its answer; none: not within 100 timeouts.
  std::optional<Replica::Answer> await(TransactionId id);

  const Observed& observed(TransactionId id) const { return observed_.at(id); }
  // The committed transactions and the answered reads.
  std::vector<checker::StampedTransaction> stamped_history() const;

 private:
  void observe_ledger(NodeId node, TransactionId id);
  void observe_answer(const Replica::Answer& answer);

  GroupClusterOptions options_;
  sim::MessageSimulator<Replica> world_;
  std::map<NodeId, raft::MemberDisk> disks_;
  std::map<TransactionId, Observed> observed_;
  Balances accounts_;  // all that were ever named, at 0
};

}  // namespace coterie::commit
