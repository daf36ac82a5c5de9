// Any bytes as the blocks of a compressed snapshot, and as a body that is compressed and expanded.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/server/node/snapshots/snapshot_compression.h"

namespace {

using namespace coterie;

// Leaves out the zeros at the end of a block.
class TrimmingCodec final : public world::BlockCodec {
 public:
  bool compress(std::string_view plain, std::string& out) const override {
    const size_t last = plain.find_last_not_of('\0');
    if (last == plain.npos || last + 1 == plain.size()) return false;
    out += plain.substr(0, last + 1);
    return true;
  }
  Result<void> decompress(std::string_view block, size_t bytes_max,
                          std::string& out) const override {
    COTERIE_ASSERT(block.size() < bytes_max && bytes_max <= node::compressed_block_plain_bytes_max);
    out.append(block).append(bytes_max - block.size(), '\0');
    return {};
  }
};

std::string expanded(std::string_view body, size_t piece_bytes) {
  const TrimmingCodec codec;
  node::SnapshotExpander expander(&codec);
  std::string plain;
  for (size_t at = 0; at < body.size(); at += piece_bytes) {
    plain += expander.add(body.substr(at, piece_bytes));
    while (expander.has_block()) {
      const auto block = expander.next_block();
      if (!block) return {};
      plain += *block;
    }
  }
  return plain;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  const size_t piece_bytes = size == 0 ? 1 : 1u + data[0];
  std::string body(node::compressed_snapshot_preamble);
  expanded(body + bytes, piece_bytes);
  node::SnapshotCompressor(TrimmingCodec()).compress(bytes, body);
  COTERIE_ASSERT(expanded(body, piece_bytes) == bytes);
  return 0;
}
