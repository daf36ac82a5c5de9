// The course's omission failure (BEGINNER, 7.2): A sends numbered messages to B, some are lost, and a
// link::ReliableLink makes up for it.
#pragma once

#include <cstdint>

#include "coterie/course/labs/23-packet-loss/network.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::lossy {

struct Stream {
  uint64_t missing = 0;
  uint64_t disordered = 0;  // delivered twice, or after a later one
  uint64_t packets = 0;     // that A sent
};
Stream send_stream(const Given& given, uint64_t messages, uint64_t seed);

// Three messages, of which the second is lost.
picture::Run tell_three_messages(const Given& given);

}  // namespace coterie::labs::lossy
