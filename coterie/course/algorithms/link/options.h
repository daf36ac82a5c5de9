// The options of a reliable link. Both ends have the same options, but for the peer. Limits count
// messages.
#pragma once

#include <cstdint>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::link {

// What is sent again after a loss.
enum class Mode : uint8_t {
  selective_repeat,  // what was lost. The receiver keeps what came early
  go_back_n,         // that and all after it. The receiver keeps nothing
};

struct Options {
  NodeId peer = {};
  // Ends that begin anew, after a crash or a break, begin a stream with another number, both; a
  // Connection sees to it.
  uint64_t stream = 0;
  Mode mode = Mode::selective_repeat;
  uint32_t send_buffer_max = 1024;     // taken from the user and not yet acknowledged
  uint32_t receive_buffer_max = 1024;  // how far ahead of the next in order a message may come
  uint32_t window_max = 256;           // under way at once
  bool congestion_control = true;      // false: the window is always window_max
  Duration timeout_first = seconds(1);
  Duration timeout_min = milliseconds(10);  // RFC 6298 has 1 s
  Duration timeout_max = seconds(60);
};

}  // namespace coterie::link
