// The frames for one peer that wait for the end of the turn, and then leave as a bundle. No byte of
// them is copied.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/payload.h"

namespace coterie::node {

class Outbox {
 public:
  // The first frame of a bundle waits for the last, which matters on a slow link.
  static constexpr size_t bytes_max = 256u << 10;

  bool empty() const { return sizes_.empty(); }
  size_t bytes() const { return bytes_; }
  bool has_room_for(size_t frame_bytes) const { return bytes_ + frame_bytes <= bytes_max; }
  void add(std::vector<Payload>&& frame, size_t frame_bytes);
  // A single frame stays as it is. REQUIRES: !empty()
  std::vector<Payload> take();

 private:
  std::vector<Payload> parts_;
  std::vector<uint32_t> sizes_;
  size_t bytes_ = 0;
};

}  // namespace coterie::node
