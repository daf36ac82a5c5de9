// See quorum.h.
#include "coterie/server/raft/quorum.h"

#include <algorithm>

#include "coterie/base/majority.h"
#include "coterie/base/mutant.h"

namespace coterie::raft {

size_t quorum_size(size_t voters) {
  const size_t majority = quorum::majority(voters);
  return COTERIE_MUTANT("quorum-one-short") ? std::max<size_t>(majority - 1, 1) : majority;
}

}  // namespace coterie::raft
