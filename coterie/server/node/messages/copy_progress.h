// How far a backup or an export has read the frozen copy of one group on this node.
#pragma once

#include <cstdint>

#include "coterie/base/ids.h"

namespace coterie::node {

struct CopyProgress {
  NodeId reader;     // the node that serves the backup
  uint64_t cut = 0;  // with `reader`, the same for all copies of one backup
  bool is_export = false;
  uint64_t keys = 0, keys_left = 0;  // an export does not know what is left
  uint64_t sent_bytes = 0;
};

}  // namespace coterie::node
