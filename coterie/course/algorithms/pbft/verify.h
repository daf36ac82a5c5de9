// What anybody can check of a message of PBFT without trusting its sender, and without any state:
// signatures, certificates, and that a new view follows from its view changes. Castro and Liskov,
// "Practical Byzantine Fault Tolerance", 1999, sections 4.2 to 4.4.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/course/algorithms/pbft/group.h"
#include "coterie/course/algorithms/pbft/message.h"

namespace coterie::pbft {

// The message, and each one inside it, is signed by a node that may send it, and proves what it says.
bool verify(const Group& group, const Message& message);

// How a view must begin: at the newest stable checkpoint, and then for each sequence number with the
// request that was prepared in the latest view, or the null request.
struct ViewStart {
  StableCheckpoint stable = {};
  std::vector<PrePrepare> pre_prepares = {};
};
// REQUIRES: the view changes are verified
ViewStart start_of_view(uint64_t view, const std::vector<Signed<ViewChange>>& view_changes);

}  // namespace coterie::pbft
