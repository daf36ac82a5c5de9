// See sent_frames.h.
#include "coterie/tools/trial/cluster/sent_frames.h"

#include "coterie/base/codec.h"
#include "coterie/server/node/messages/bundle.h"

namespace coterie::trial {

std::vector<std::vector<Payload>> frames_in(const std::vector<Payload>& parts) {
  if (parts.empty() || !node::is_bundle(parts[0])) return {parts};
  WireReader head(parts[0]);
  head.take(1);
  std::vector<std::vector<Payload>> frames;
  size_t next = 1;
  for (auto count = head.integer<uint32_t>(); count > 0 && head.ok(); --count) {
    std::vector<Payload>& frame = frames.emplace_back();
    for (size_t left = head.integer<uint32_t>(); left > 0; left -= frame.back().size()) {
      if (next == parts.size() || parts[next].size() > left) return {parts};
      frame.push_back(parts[next++]);
    }
  }
  if (!head.ok() || frames.empty()) return {parts};
  return frames;
}

}  // namespace coterie::trial
