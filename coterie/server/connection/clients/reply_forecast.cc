// See reply_forecast.h.
#include "coterie/server/connection/clients/reply_forecast.h"

#include <algorithm>
#include <bit>

namespace coterie::server {

ReplyForecast::Guess ReplyForecast::guess(uint16_t command, uint64_t key_bytes) {
  if (command >= usual_.size()) usual_.resize(size_t{command} + 1);
  const auto bound = static_cast<uint32_t>(std::min<uint64_t>(key_bytes, UINT32_MAX));
  const auto size_class = static_cast<uint8_t>(std::bit_width(bound));
  const uint32_t usual = usual_[command][size_class];
  return {usual > 0 ? usual : bound, command, size_class};
}

void ReplyForecast::learn(const Guess& guess, uint64_t reply_bytes) {
  uint32_t& usual = usual_[guess.command][guess.size_class];
  usual =
      static_cast<uint32_t>(std::min<uint64_t>(usual_size_after(usual, reply_bytes), UINT32_MAX));
}

}  // namespace coterie::server
