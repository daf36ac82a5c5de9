// The checksum of a window of bytes, which moves on by one byte in constant time: the sum of the
// bytes and the sum of their prefix sums, each modulo 2^16. Tridgell and Mackerras, "The rsync
// algorithm", 1996, section 3.
#pragma once

#include <cstdint>
#include <string_view>

namespace coterie::delta {

class RollingChecksum {
 public:
  explicit RollingChecksum(std::string_view window) : size_(static_cast<uint32_t>(window.size())) {
    for (const char byte : window) append(byte);
  }

  // REQUIRES: `leaving` is the first byte of the window
  void roll(char leaving, char entering) {
    sum_ -= static_cast<uint8_t>(leaving);
    prefix_sums_ -= size_ * static_cast<uint8_t>(leaving);
    append(entering);
  }

  uint32_t value() const { return (sum_ & 0xffff) | prefix_sums_ << 16; }

 private:
  void append(char byte) {
    sum_ += static_cast<uint8_t>(byte);
    prefix_sums_ += sum_;
  }

  uint32_t size_;
  uint32_t sum_ = 0, prefix_sums_ = 0;
};

}  // namespace coterie::delta
