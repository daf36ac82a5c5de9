// The clients of a run with EVENTUAL (Plan::eventual). They append unique texts to one list, through
// whichever node they reach. When all is healed and the backlogs are empty, the list must hold:
//
//   - each text at most once, and none whose command was refused;
//   - each text that was acknowledged, unless the plan wipes the disk of its node, or has faults and
//     the node is removed with that disk;
//   - the texts of one node in the order in which that node accepted them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/state/state.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/member_operator.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class GroupReplicas;

// Does nothing in a run without such clients.
class EventualClients {
 public:
  EventualClients(sim::Simulation& simulation, const Plan& plan, const MemberOperator& members)
      : simulation_(simulation), plan_(plan), members_(members) {}

  void start();
  void move_to(const std::vector<NodeId>& nodes);  // they know only these from now on
  void finish() { finished_ = true; }              // they begin nothing new
  // Names a member that still has a backlog, or a client that still waits.
  std::optional<std::string> unfinished() const;
  // What is wrong with the list. REQUIRES: !unfinished()
  std::optional<std::string> check(const GroupReplicas& groups) const;
  bool vacuous() const { return plan_.eventual > 0 && acknowledged_ == 0; }

 private:
  struct Writer {
    SimClient connection;
    Random random;
  };
  struct Write {
    NodeId node;
    Instant sent;
    uint64_t removals_before = 0;  // of earlier disks of that node
    std::optional<Instant> acknowledged = {};
    bool refused = false;
    std::string id = {};
  };

  void go_on(Writer& writer);
  void write(Writer& writer, bool last_of_pipeline);
  std::optional<std::string> check_order(const std::vector<resp::Value>& list) const;

  sim::Simulation& simulation_;
  const Plan& plan_;
  const MemberOperator& members_;
  std::vector<NodeId> nodes_;
  std::vector<std::unique_ptr<Writer>> writers_;
  std::map<std::string, Write> writes_;  // by their text
  uint64_t acknowledged_ = 0;
  bool finished_ = false;
};

}  // namespace coterie::trial
