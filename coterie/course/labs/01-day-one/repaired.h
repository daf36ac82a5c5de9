// The same five steps with what the server uses: each message, each broadcast and each change of
// data is an entry of one log, which Raft brings to every node; also to one that was away.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/tools/picture/run.h"

namespace coterie::labs {

struct RepairedDemo {
  double message_ms = 0, broadcast_ms = 0, data_ms = 0;  // until all whom it concerns have it
  double back_ms = 0;  // from its return until the failed node has what it missed
  bool back_up_to_date = false;
  bool alike = false;   // two write at once, and all end with the same; not in the story
  bool in_time = true;  // each step was over before the next one had to begin
  std::optional<picture::Run> story;
};

// `no_catch_up`: nobody brings a node what it has missed.
RepairedDemo run_repaired_demo(double loss, uint64_t seed, bool no_catch_up, bool story);

}  // namespace coterie::labs
