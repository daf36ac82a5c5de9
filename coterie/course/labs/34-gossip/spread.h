// One rumour among gossip::Epidemic machines whose rounds coincide. It starts at node 1.
#pragma once

#include <cstddef>
#include <vector>

#include "coterie/course/algorithms/gossip/epidemic.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::rumours {

struct Group {
  gossip::Options options;  // of all nodes
  double loss = 0;
  bool neighbours_only = false;  // a node calls only those near it in the list: a tenth of all
};

struct Spread {
  std::vector<size_t> informed;  // after round 0, 1, 2 ...
  size_t messages = 0;

  size_t rounds() const { return informed.size() - 1; }
};

// Until all know, or nobody will call again.
Spread spread(const Group& group);
picture::Run draw_spread(const Group& group);

}  // namespace coterie::labs::rumours
