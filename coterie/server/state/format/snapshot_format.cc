// See snapshot_format.h.
#include "coterie/server/state/format/snapshot_format.h"

#include "coterie/server/state/format/block_end.h"

namespace coterie::state::snapshot {

// It judges the element that was written last, and gives the same answer until there is another.
bool ElementWriter::ends_block() const {
  const std::string_view element = frame_.view().substr(judged_bytes_);
  if (element_ends_block(element, element.size(), frame_.frame_bytes(), block_bytes)) return true;
  judged_bytes_ = frame_.frame_bytes();
  return false;
}

}  // namespace coterie::state::snapshot
