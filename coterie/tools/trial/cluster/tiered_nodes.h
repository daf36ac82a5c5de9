// Tiering in a trial. At each start a node gets a cache of random size, often none, and now and then it
// starts without tiering. In some runs the value files of one node are damaged. The oracle compares all
// replies and digests with those of a state in memory; the checks here concern what it cannot see.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/node/group/node_options.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/checks/block_rules.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class TieredNodes {
 public:
  using Reason = std::optional<std::string>;

  // Both outlive it.
  TieredNodes(sim::Simulation& simulation, const Plan& plan)
      : simulation_(simulation), plan_(plan) {}

  node::NodeOptions prepare(node::NodeOptions options, world::World& world);
  void start();
  bool has_damaged() const { return has_damaged_; }
  bool may_lack_values(NodeId node) const;
  // After each event: no node lacks a value unless something has damaged it, and BlockRules hold.
  Reason look();
  // After the faults: what is still to be scrubbed, repaired, freed or agreed on.
  Reason unsettled(const std::vector<NodeId>& members);
  // Then every value must be readable, and be what its digest says.
  Reason check(const std::vector<NodeId>& members);

 private:
  struct Start {
    node::TieringOptions options;
    std::optional<uint64_t> scrubs_at_rest = {};
  };

  bool has_only_copies(NodeId node) const;
  void damage();
  void note_voters(const raft::Membership& membership);
  Reason unsettled(NodeId node, const node::Replica& replica);

  sim::Simulation& simulation_;
  const Plan& plan_;
  Random random_{mix_seed(plan_.seed, 4'301)};
  std::map<NodeId, Start> starts_;
  BlockRules::Written written_;
  BlockRules blocks_{written_};
  std::map<ReplicaId, Index> looked_at_;
  std::set<NodeId> had_flag_;    // at some start
  bool may_have_begun_ = false;  // all voters of some group have had the flag
  bool has_damaged_ = false, is_at_rest_ = false;
  uint64_t halts_ = 0;
};

}  // namespace coterie::trial
