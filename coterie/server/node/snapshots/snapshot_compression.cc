// See snapshot_compression.h.
#include "coterie/server/node/snapshots/snapshot_compression.h"

#include <algorithm>
#include <utility>

#include "coterie/base/codec.h"

namespace coterie::node {

namespace {

constexpr uint64_t skipped_blocks_max = 15;

// Equal sizes: the block is stored as it is.
struct BlockSizes {
  static constexpr size_t bytes = 8;

  explicit BlockSizes(const char* at)
      : stored(load_le<uint32_t>(at)), plain(load_le<uint32_t>(at + 4)) {}
  bool possible() const {
    return stored > 0 && stored <= plain && plain <= compressed_block_plain_bytes_max;
  }

  uint32_t stored, plain;
};

}  // namespace

void SnapshotCompressor::compress(std::string_view plain, std::string& out) {
  while (!plain.empty()) {
    const std::string_view block = plain.substr(0, compressed_block_plain_bytes_max);
    plain.remove_prefix(block.size());
    const size_t start = out.size();
    out.resize(start + BlockSizes::bytes);
    const bool tries = skipped_bytes_left_ == 0;
    if (!tries || !codec_.compress(block, out)) out += block;
    if (!tries) {
      skipped_bytes_left_ -= std::min<uint64_t>(skipped_bytes_left_, block.size());
    } else if (out.size() - start > block.size() - block.size() / 8) {
      skipped_bytes_left_ = block.size() * next_skip_;
      next_skip_ = std::min(next_skip_ * 2 + 1, skipped_blocks_max);
    } else {
      next_skip_ = 0;
    }
    store_le(&out[start], static_cast<uint32_t>(out.size() - start - BlockSizes::bytes));
    store_le(&out[start + 4], static_cast<uint32_t>(block.size()));
  }
}

std::string_view SnapshotExpander::add(std::string_view piece) {
  if (form_ != Form::plain) {
    waiting_.erase(0, std::exchange(taken_, 0));
    waiting_ += piece;
    if (form_ == Form::compressed) return {};
    if (waiting_.starts_with(compressed_snapshot_preamble)) {
      form_ = Form::compressed;
      taken_ = compressed_snapshot_preamble.size();
      return {};
    }
    if (compressed_snapshot_preamble.starts_with(waiting_)) return {};
    form_ = Form::plain;
    piece = waiting_;
  }
  plain_bytes_ += piece.size();
  return piece;
}

bool SnapshotExpander::has_block() const {
  const size_t left = waiting_.size() - taken_;
  if (form_ != Form::compressed || left < BlockSizes::bytes) return false;
  if (std::string_view(waiting_).substr(taken_) ==
      compressed_snapshot_preamble.substr(0, BlockSizes::bytes))
    return false;
  const BlockSizes sizes(&waiting_[taken_]);
  return !sizes.possible() || sizes.stored <= left - BlockSizes::bytes;
}

Result<std::string_view> SnapshotExpander::next_block() {
  if (codec_ == nullptr) return fail(Fault::invalid, "the snapshot is compressed");
  if (std::string_view(waiting_).substr(taken_).starts_with(compressed_snapshot_preamble)) {
    taken_ += compressed_snapshot_preamble.size();
    return std::string_view();
  }
  const BlockSizes sizes(&waiting_[taken_]);
  if (!sizes.possible())
    return fail(Fault::corrupt, "snapshot with a compressed block of an impossible size");
  const auto stored = std::string_view(waiting_).substr(taken_ + BlockSizes::bytes, sizes.stored);
  taken_ += BlockSizes::bytes + sizes.stored;
  plain_bytes_ += sizes.plain;
  if (sizes.stored == sizes.plain) return stored;
  block_.clear();
  COTERIE_CHECK(codec_->decompress(stored, sizes.plain, block_));
  if (block_.size() != sizes.plain)
    return fail(Fault::corrupt, "snapshot with a compressed block that is shorter than it says");
  return std::string_view(block_);
}

}  // namespace coterie::node
