// When a key was last used and how often, as far as this node knows: what eviction goes by. Reads
// change it, so it is no part of the replicated state: it is in no digest and no snapshot, and no
// command that can stand in the log may read it.
//
// The frequency is a logarithmic counter (Morris 1978, "Counting Large Numbers of Events in Small
// Registers") with the parameters that Redis documents under "Key eviction".
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>

namespace coterie::state {

// Seven bytes without alignment: every Record has them.
class KeyUsage {
 public:
  static constexpr uint8_t frequency_of_new_key = 5;  // so that it is not the first to be evicted

  // Log time; 0: never.
  int64_t last_ms() const {
    uint32_t low = 0;
    uint16_t high = 0;
    std::memcpy(&low, low_, sizeof low);
    std::memcpy(&high, high_, sizeof high);
    return int64_t{high} << 32 | low;
  }
  // It falls by one for every `decay_minutes` since the last use; 0: it never falls.
  uint8_t frequency(int64_t now_ms, int64_t decay_minutes) const {
    if (decay_minutes == 0 || last_ms() == 0) return frequency_;
    const int64_t periods = (now_ms / 60'000 - last_ms() / 60'000) / decay_minutes;
    return static_cast<uint8_t>(frequency_ - std::clamp<int64_t>(periods, 0, frequency_));
  }

  void set(int64_t last_ms) {
    last_ms = std::max<int64_t>(last_ms, 1);
    const auto low = static_cast<uint32_t>(last_ms);
    const auto high = static_cast<uint16_t>(last_ms >> 32);
    std::memcpy(low_, &low, sizeof low);
    std::memcpy(high_, &high, sizeof high);
  }
  void set(int64_t last_ms, uint8_t frequency) {
    set(last_ms);
    frequency_ = frequency;
  }

 private:
  uint8_t frequency_ = frequency_of_new_key;
  uint8_t high_[2] = {};
  uint8_t low_[4] = {};
};

}  // namespace coterie::state
