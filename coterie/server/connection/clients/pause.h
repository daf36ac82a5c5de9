// CLIENT PAUSE: for a while the commands of this node's clients, or only their writes, are held
// back in their input buffers. The node itself goes on: it votes, replicates and applies entries.
#pragma once

#include <algorithm>
#include <cstdint>

#include "coterie/base/time.h"

namespace coterie::server {

class Pause {
 public:
  enum class Mode : uint8_t { none, writes, all };  // numbered as in state/data/pauses.h
  static constexpr Duration duration_max = seconds(int64_t{100} * 365 * 86'400);

  // Of two pauses the stricter mode and the later end hold.
  void begin(Mode mode, Instant until) {
    until_ = active() ? std::max(until_, until) : until;
    mode_ = std::max(mode_, mode);
  }
  void end() { mode_ = Mode::none; }

  bool active() const { return mode_ != Mode::none; }
  Mode mode() const { return mode_; }
  Instant until() const { return until_; }

 private:
  Mode mode_ = Mode::none;
  Instant until_;
};

}  // namespace coterie::server
