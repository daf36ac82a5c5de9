// See outbox.h.
#include "coterie/server/node/links/outbox.h"

#include <utility>

#include "coterie/server/node/messages/bundle.h"

namespace coterie::node {

void Outbox::add(std::vector<Payload>&& frame, size_t frame_bytes) {
  if (empty()) {
    parts_ = std::move(frame);
  } else {
    for (Payload& part : frame) parts_.push_back(std::move(part));
  }
  sizes_.push_back(static_cast<uint32_t>(frame_bytes));
  bytes_ += frame_bytes + sizeof(uint32_t);
}

std::vector<Payload> Outbox::take() {
  if (sizes_.size() > 1) parts_.insert(parts_.begin(), encode_bundle_head(sizes_));
  sizes_.clear();
  bytes_ = 0;
  return std::exchange(parts_, {});
}

}  // namespace coterie::node
