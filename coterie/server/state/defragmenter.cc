// See defragmenter.h.
#include "coterie/server/state/defragmenter.h"

#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/state.h"

namespace coterie::state {

bool Defragmenter::step(State&, Heap& heap, size_t pieces) {
  return !Mover(heap, pieces, bookmark_).is_resuming();
}

}  // namespace coterie::state
