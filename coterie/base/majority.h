// The size of a majority quorum: any two majorities share a member, so what one has decided the
// next one knows (Gifford, "Weighted Voting for Replicated Data", 1979; Thomas 1979).
#pragma once

#include <cstddef>

namespace coterie::quorum {

// Of that many voters. 1 for none.
constexpr size_t majority(size_t voters) { return voters / 2 + 1; }

}  // namespace coterie::quorum
