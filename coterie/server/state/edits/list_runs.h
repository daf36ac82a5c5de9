// The runs of elements that two versions of a list share in memory.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/server/state/edits/tree_changes.h"
#include "coterie/server/state/values/list.h"

namespace coterie::state {

struct SharedListRun {
  TreePosition first;
  uint64_t elements = 0;
};

// In their order, which no change of a list alters. The last is an empty one at the end of both.
std::vector<SharedListRun> shared_list_runs(const CowTree<ListTraits>& before,
                                            const CowTree<ListTraits>& after);

}  // namespace coterie::state
