// Predicts the size of a read's reply. A read that is sent along with writes cannot be recalled, so a
// pipeline must know beforehand whether there is room for it.
//
// The size of the keys is only an upper bound: HGET answers little, however large the hash is. So the
// forecast is what the same command has lately answered for keys of about that size.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

namespace coterie::server {

class ReplyForecast {
 public:
  struct Guess {
    uint32_t bytes = 0;  // 0: none was made
    uint16_t command = 0;
    uint8_t size_class = 0;
  };

  Guess guess(uint16_t command, uint64_t key_bytes);
  // REQUIRES: guess.bytes > 0
  void learn(const Guess& guess, uint64_t reply_bytes);

 private:
  std::vector<std::array<uint32_t, 33>> usual_;  // by command and size class; 0: not known yet
};

// The usual size of replies after one more. It rises at once and falls slowly.
inline uint64_t usual_size_after(uint64_t usual_bytes, uint64_t reply_bytes) {
  const uint64_t faded = usual_bytes - usual_bytes / 8;
  return reply_bytes > faded ? reply_bytes : faded;
}

}  // namespace coterie::server
