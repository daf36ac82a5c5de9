// What must hold for the replicas of a data group: none is quiescent with work left, and none takes its state for
// complete as of a time at which the group had committed more.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "coterie/server/node/replica/replica.h"

namespace coterie::trial {

class QuiescenceRules {
 public:
  // After each event at the replica's node. `now`: by that node's clock. Returns what is wrong.
  std::optional<std::string> look(const node::Replica& replica, Instant now);

 private:
  struct Lack {
    uint64_t incarnation = 0;
    Index index;
    Instant since;
  };

  Index committed_;
  std::map<NodeId, Lack> lacks_;
};

}  // namespace coterie::trial
