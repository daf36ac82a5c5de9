// Labels for the frames between nodes in a space-time diagram: "append 3..5 t2". Faces frames that
// a fault has damaged: what cannot be read is called so.
#pragma once

#include <string>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/server/raft/message.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::trial {

// `parts` is the frame as it was given to world::Network::send.
picture::MessageName summarize_frame(const std::vector<Payload>& parts);
// The same for a message that was never a frame.
picture::MessageName summarize_message(const raft::Message& message);

}  // namespace coterie::trial
