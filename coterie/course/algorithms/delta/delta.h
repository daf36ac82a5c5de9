// The rsync algorithm: brings an old copy of a file up to date in one round trip, although neither
// side has both versions. Tridgell and Mackerras, "The rsync algorithm", 1996.
//
//   receiver   sign(old_file)               two checksums of each block
//   sender     diff(signature, new_file)    finds those blocks at any offset, and sends the rest
//   receiver   patch(old_file, delta)       puts the new file together, and checks all of it
//
// If patch() fails, two blocks had the same checksums or the old file has changed meanwhile: begin
// again with another seed. The signature of an empty file asks for everything.
//
// Signature and Delta travel in the wire form of base/codec.h, and may be malformed. The hashes
// (XXH3) guard against accidents, not against somebody who constructs collisions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::delta {

inline constexpr uint32_t block_bytes_max = 1 << 20;

struct Signature {
  uint64_t file_bytes = 0;
  uint32_t block_bytes = 0;           // the last block may be shorter
  uint64_t seed = 0;                  // of the hashes
  std::vector<uint32_t> weak = {};    // of each block: its rolling checksum
  std::vector<uint64_t> strong = {};  // and its hash
};

// Some new bytes, followed by a range of the old file. Either may be empty.
struct Piece {
  std::string literal;
  uint64_t offset = 0, length = 0;
  bool operator==(const Piece&) const = default;
};

struct Delta {
  uint64_t seed = 0;
  uint64_t hash = 0;  // of the whole new file
  std::vector<Piece> pieces = {};

  uint64_t literal_bytes() const;
};

// REQUIRES: 0 < block_bytes <= block_bytes_max
Signature sign(std::string_view old_file, uint32_t block_bytes, uint64_t seed);

// Blocks that follow each other in both files become one piece. Takes a step for each byte, and
// hashes a block wherever a weak checksum fits. Fault::invalid: the signature contradicts itself.
Result<Delta> diff(const Signature& signature, std::string_view new_file);

// The new file. Fault::refused: it would be larger than `bytes_max`, and nothing was allocated.
// Fault::corrupt: the delta does not fit this old file.
Result<std::string> patch(std::string_view old_file, const Delta& delta, size_t bytes_max);

}  // namespace coterie::delta
