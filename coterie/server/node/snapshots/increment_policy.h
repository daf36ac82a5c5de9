// When a snapshot may be an increment, which builds on the files of the newest one
// (docs/decisions/0092-increments.md).
#pragma once

#include <cstdint>

#include "coterie/server/log/log.h"
#include "coterie/server/state/values/stored_value.h"

namespace coterie::node {

struct IncrementPolicy {
  uint64_t data_bytes_least = 4u << 20;  // less is quickly written whole
  uint64_t files_max = 16;
  // Of the older files, at least so much must still be current. That bounds the disk space and the time
  // of a start.
  uint64_t current_percent_least = 75;
  uint64_t block_bytes = state::storable::block_bytes;  // as in state::SavedBlocks
  uint64_t saved_words_least = 100'000;  // a smaller index is quickly made anew from its keys

  // Whether a file of this form can stand on `base`.
  bool allows(const store::SnapshotFile& base, bool compressed, store::KeyId master) const;
  bool pays(const store::SnapshotFile& base, uint64_t current_bytes) const {
    return current_bytes * 100 >= base.plain_bytes * current_percent_least;
  }
};

}  // namespace coterie::node
