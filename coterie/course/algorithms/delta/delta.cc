// See delta.h.
#include "coterie/course/algorithms/delta/delta.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <tuple>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/digest.h"
#include "coterie/course/algorithms/delta/rolling_checksum.h"

namespace coterie::delta {

namespace {

// The whole blocks of a signature. The search has three levels, each dearer and rarer than the one
// before (section 4 of the paper): a table of tags, the sorted weak checksums, the hash.
class BlockIndex {
 public:
  explicit BlockIndex(const Signature& signature);

  // The number of a block that equals the window; of several `preferred`, if it is among them.
  std::optional<size_t> find(std::string_view window, uint32_t weak, size_t preferred) const;

 private:
  using Block = std::tuple<uint32_t, uint64_t, size_t>;  // weak, strong, number

  size_t tag(uint32_t weak) const {
    return static_cast<size_t>(weak * 0x9e3779b97f4a7c15ULL >> 32) & (tags_.size() - 1);
  }

  const Signature& signature_;
  std::vector<Block> blocks_;
  std::vector<bool> tags_;  // at most one in 16 is set
};

BlockIndex::BlockIndex(const Signature& signature)
    : signature_(signature),
      blocks_(static_cast<size_t>(signature.file_bytes / signature.block_bytes)),
      tags_(16 * std::bit_ceil(blocks_.size())) {
  for (size_t i = 0; i < blocks_.size(); ++i) {
    blocks_[i] = {signature.weak[i], signature.strong[i], i};
    tags_[tag(signature.weak[i])] = true;
  }
  std::sort(blocks_.begin(), blocks_.end());
}

std::optional<size_t> BlockIndex::find(std::string_view window, uint32_t weak,
                                       size_t preferred) const {
  if (!tags_[tag(weak)]) return std::nullopt;
  if (preferred < blocks_.size() && signature_.weak[preferred] == weak &&
      signature_.strong[preferred] == hash_of(window, signature_.seed))
    return preferred;
  auto found = std::lower_bound(blocks_.begin(), blocks_.end(), Block{weak, 0, 0});
  if (found == blocks_.end() || std::get<0>(*found) != weak) return std::nullopt;
  const uint64_t strong = hash_of(window, signature_.seed);
  found = std::lower_bound(found, blocks_.end(), Block{weak, strong, 0});
  if (found != blocks_.end() && std::get<1>(*found) == strong) return std::get<2>(*found);
  COTERIE_COVERAGE_MARK("delta: only the weak checksum fits");
  return std::nullopt;
}

bool is_consistent(const Signature& signature) {
  const uint32_t block = signature.block_bytes;
  if (block == 0 || block > block_bytes_max) return false;
  const uint64_t blocks =
      signature.file_bytes / block + (signature.file_bytes % block == 0 ? 0 : 1);
  return signature.weak.size() == blocks && signature.strong.size() == blocks;
}

void append(std::vector<Piece>& pieces, std::string_view literal, uint64_t offset,
            uint64_t length) {
  if (literal.empty() && !pieces.empty() && pieces.back().offset + pieces.back().length == offset) {
    pieces.back().length += length;
  } else {
    pieces.push_back({std::string(literal), offset, length});
  }
}

struct Match {
  size_t at = 0, block = 0;
};

std::optional<Match> first_match(const BlockIndex& index, std::string_view text, size_t block_bytes,
                                 size_t preferred) {
  if (text.size() < block_bytes) return std::nullopt;
  RollingChecksum checksum(text.substr(0, block_bytes));
  for (size_t at = 0;; ++at) {
    if (const auto block = index.find(text.substr(at, block_bytes), checksum.value(), preferred))
      return Match{at, *block};
    if (at + block_bytes == text.size()) return std::nullopt;
    checksum.roll(text[at], text[at + block_bytes]);
  }
}

// A short last block is looked for only at the end of the new file.
void append_rest(std::vector<Piece>& pieces, const Signature& signature, std::string_view rest) {
  const auto tail = static_cast<size_t>(signature.file_bytes % signature.block_bytes);
  if (tail > 0 && rest.size() >= tail &&
      hash_of(rest.substr(rest.size() - tail), signature.seed) == signature.strong.back()) {
    COTERIE_COVERAGE_MARK("delta: the short last block fits");
    append(pieces, rest.substr(0, rest.size() - tail), signature.file_bytes - tail, tail);
  } else if (!rest.empty()) {
    append(pieces, rest, 0, 0);
  }
}

}  // namespace

uint64_t Delta::literal_bytes() const {
  uint64_t bytes = 0;
  for (const Piece& piece : pieces) bytes += piece.literal.size();
  return bytes;
}

Signature sign(std::string_view old_file, uint32_t block_bytes, uint64_t seed) {
  COTERIE_ASSERT(block_bytes > 0 && block_bytes <= block_bytes_max);
  Signature signature{old_file.size(), block_bytes, seed};
  while (!old_file.empty()) {
    const std::string_view block = old_file.substr(0, block_bytes);
    signature.weak.push_back(RollingChecksum(block).value());
    signature.strong.push_back(hash_of(block, seed));
    old_file.remove_prefix(block.size());
  }
  return signature;
}

Result<Delta> diff(const Signature& signature, std::string_view new_file) {
  if (!is_consistent(signature))
    return fail(Fault::invalid,
                "the signature's blocks do not add up to its file: ask for it again");
  const BlockIndex index(signature);
  const uint32_t block_bytes = signature.block_bytes;
  // With the blocks' own seed a file of one block would pass the check after a collision.
  Delta delta{~signature.seed, hash_of(new_file, ~signature.seed)};
  size_t next_block = 0;
  while (const auto match = first_match(index, new_file, block_bytes, next_block)) {
    append(delta.pieces, new_file.substr(0, match->at), uint64_t{match->block} * block_bytes,
           block_bytes);
    new_file.remove_prefix(match->at + block_bytes);
    next_block = match->block + 1;
  }
  append_rest(delta.pieces, signature, new_file);
  return delta;
}

Result<std::string> patch(std::string_view old_file, const Delta& delta, size_t bytes_max) {
  uint64_t bytes = 0;
  for (const Piece& piece : delta.pieces) {
    if (piece.offset > old_file.size() || piece.length > old_file.size() - piece.offset)
      return fail(Fault::corrupt, "the delta reaches beyond the old file: sign it again");
    bytes += piece.literal.size() + piece.length;
    if (bytes > bytes_max)
      return fail(Fault::refused, fmt::format("the new file has more than {} bytes", bytes_max));
  }
  std::string file;
  file.reserve(static_cast<size_t>(bytes));
  for (const Piece& piece : delta.pieces) {
    file += piece.literal;
    file += old_file.substr(static_cast<size_t>(piece.offset), static_cast<size_t>(piece.length));
  }
  if (hash_of(file, delta.seed) != delta.hash) {
    COTERIE_COVERAGE_MARK("delta: the whole file fails its check");
    return fail(Fault::corrupt,
                "the result is not the sender's file: sign again with another seed");
  }
  return file;
}

}  // namespace coterie::delta
