// What the replicas of one group must do about frozen copies, in a turn under critical pressure:
// - While a snapshot holds a frozen state, at most one entry is applied.
// - No view keeps old values alive once an entry has been applied.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "coterie/server/node/replica/replica.h"

namespace coterie::trial {

class CopyRules {
 public:
  // After each turn of the replica. Returns the rule that it has broken.
  std::optional<std::string> look(const node::Replica& replica);

 private:
  struct Seen {
    uint64_t incarnation = 0;
    bool critical = false;
    bool frozen = false;
    Index applied, snapshot;
  };
  std::map<NodeId, Seen> seen_;
};

}  // namespace coterie::trial
