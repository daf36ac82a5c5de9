// See defragmenter.h.
#include "coterie/server/state/defragmenter.h"

#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/state.h"

namespace coterie::state {

bool Defragmenter::step(State& state, Heap& heap, size_t pieces) {
  StateData& data = *state.impl_;
  Mover mover(heap, pieces, bookmark_);
  const auto walk = [&](auto&... part) {
    return mover.in_turn([&mover, &part] { return part.defragment(mover); }...);
  };
  return walk(data.keyspace, data.creations, data.once, data.fences, data.scripts,
              data.subscribers);
}

void Defragmenter::pass_over_keys(State& state, Heap& heap) {
  Mover::Bookmark bookmark;
  Mover mover(heap, SIZE_MAX, bookmark);
  state.impl_->keyspace.defragment(mover);
}

}  // namespace coterie::state
