// The changes of a list (differ.h). Its elements have no names, and a queue changes at both ends. So the two
// versions are aligned by the nodes that their trees share, and in the gaps between those by their contents.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "coterie/server/state/diff/tree_changes.h"
#include "coterie/server/state/values/list.h"

namespace coterie::state {

// `removed` elements of the first version give way to `added` elements of the second. Splices come from the
// front to the back, so `first.after` is also the rank in a list that has had the earlier ones.
struct ListSplice {
  TreePosition first;
  uint64_t removed = 0, added = 0;
};

// Elements that are known to be equal in both versions.
struct EqualRun {
  TreePosition first;
  uint64_t elements = 0;
};

// Finds small splices. Which ones depends on what the versions share, and so on a replica's history.
class ListSplices {
 public:
  // The lists outlive it, and do not change. REQUIRES: neither is packed
  ListSplices(const ListValue& before, const ListValue& after);
  // As Differ::resume().
  bool resume(WorkBudget& work, const std::function<bool(const ListSplice&)>& encode);

 private:
  bool narrow_gap(EqualRun& next, WorkBudget& work);
  ListSplice splice_to_next_match(TreePosition gap_end, WorkBudget& work) const;

  const ListValue &before_, &after_;
  std::vector<EqualRun> runs_;
  size_t next_run_ = 0;
  TreePosition at_;
  std::optional<ListSplice> found_;  // at `at_`, and not yet encoded
};

// The one splice between the longest common beginning and the longest common end. It depends only on the
// contents. Where the two could overlap, the beginning gets the elements, or with `back_first` the end.
ListSplice enclosing_splice(const ListValue& before, const ListValue& after, bool back_first);

}  // namespace coterie::state
