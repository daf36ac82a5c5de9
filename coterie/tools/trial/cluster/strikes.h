// Decides the faults of FaultKind::strikes. Each hits a node that takes part in a step, just after that step.
// Some hit a second node as well, so that a recovery meets a further fault.
#pragma once

#include <vector>

#include "coterie/tools/trial/cluster/protocol_step.h"
#include "coterie/tools/trial/plan/planned_fault.h"

namespace coterie::trial {

class Strikes {
 public:
  static constexpr Duration length_max = milliseconds(1'500);

  Strikes(const PlannedFault& planned, uint32_t nodes, Instant now);

  // The faults that follow this step, with times that count from now. Usually there are none.
  std::vector<PlannedFault> after(const ProtocolStep& step, Instant now);

 private:
  void hit(NodeId node, Duration at, std::vector<PlannedFault>& faults);

  uint32_t nodes_;
  int64_t left_;
  Instant next_at_, end_;
  Random random_;
  StepPicker picker_;
};

}  // namespace coterie::trial
