// The compressed form of a snapshot's body (docs/formats/snapshot.md): a preamble, then blocks that
// each stand alone. The file's checksums and its encryption are applied to this form, and a leader
// sends it as it is. The base of an increment has the same form, and repeats the preamble.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/world/block_codec.h"

namespace coterie::node {

inline constexpr size_t compressed_block_plain_bytes_max = 64u << 10;

// It reads as the first frame of a state of an unknown version, so that an older program refuses the
// file instead of taking it for damaged.
inline constexpr std::string_view compressed_snapshot_preamble{"\x05\0\0\0\x01ZSTD", 9};

// After blocks that have hardly become shorter, it stores more and more blocks without trying.
class SnapshotCompressor {
 public:
  // `codec` outlives it.
  explicit SnapshotCompressor(const world::BlockCodec& codec) : codec_(codec) {}

  // Appends the blocks that hold `plain` to `out`.
  void compress(std::string_view plain, std::string& out);

 private:
  const world::BlockCodec& codec_;
  uint64_t next_skip_ = 0;  // in blocks
  uint64_t skipped_bytes_left_ = 0;
};

// Turns a body of either form, which arrives in pieces of any size, into plain bytes. The views that
// it returns are valid until the next call.
class SnapshotExpander {
 public:
  // `codec` may be null: then a compressed body is Fault::invalid.
  explicit SnapshotExpander(const world::BlockCodec* codec) : codec_(codec) {}

  // Returns the bytes of a body that is not compressed. Those of a compressed one wait here.
  std::string_view add(std::string_view piece);
  bool has_block() const;
  // Fault::corrupt: it is malformed. REQUIRES: has_block()
  Result<std::string_view> next_block();
  // Whether bytes wait that are not a whole block.
  bool has_rest() const { return form_ != Form::plain && taken_ < waiting_.size(); }
  bool is_compressed() const { return form_ == Form::compressed; }
  uint64_t plain_bytes() const { return plain_bytes_; }

 private:
  enum class Form : uint8_t { unknown, plain, compressed };

  const world::BlockCodec* codec_;
  Form form_ = Form::unknown;
  std::string waiting_;
  size_t taken_ = 0;  // of waiting_
  std::string block_;
  uint64_t plain_bytes_ = 0;
};

}  // namespace coterie::node
