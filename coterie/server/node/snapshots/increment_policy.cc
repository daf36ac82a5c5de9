// See increment_policy.h.
#include "coterie/server/node/snapshots/increment_policy.h"

#include <algorithm>

namespace coterie::node {

bool IncrementPolicy::allows(const store::SnapshotFile& base, bool compressed,
                             store::KeyId master) const {
  const auto files = base.files();
  return base.current_bytes > 0 && base.compressed == compressed && files.size() < files_max &&
         std::ranges::all_of(files, [&](const auto* file) { return file->key.master() == master; });
}

}  // namespace coterie::node
