// The bully algorithm's messages, counted and drawn.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/course/algorithms/elect/bully.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs {

enum class Notices : uint8_t { lowest, second_highest };

// The highest of n nodes has crashed, and one of the others notices. How many messages does the
// election take, those to the dead node included? `heard`: only those that arrive are counted.
// REQUIRES: n >= 3
uint64_t bully_messages(size_t nodes, Notices who, bool heard = false);

// That election as a picture, with the lowest noticing.
picture::Run tell_bully(size_t nodes);

// What a message is called, and what a node's lane says: whom it follows. `told` is by node.
picture::MessageName bully_words(const elect::BullyMessage& message);
void tell_reigns(const sim::MessageSimulator<elect::Bully>& simulator, picture::RunRecorder& story,
                 std::vector<NodeId>& told);

}  // namespace coterie::labs
