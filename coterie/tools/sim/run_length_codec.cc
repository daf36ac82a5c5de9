// See run_length_codec.h.
#include "coterie/tools/sim/run_length_codec.h"

#include <algorithm>

namespace coterie::sim {

namespace {

class RunLengthCodec final : public world::BlockCodec {
 public:
  bool compress(std::string_view plain, std::string& out) const override {
    const size_t start = out.size();
    for (size_t at = 0; at < plain.size();) {
      const std::string_view others = plain.substr(at, plain.find('\0', at) - at);
      out += others;
      const std::string_view next = plain.substr(at + others.size(), 255);
      const size_t zeros = std::min(next.find_first_not_of('\0'), next.size());
      if (zeros > 0) out += '\0', out += static_cast<char>(zeros);
      at += others.size() + zeros;
    }
    if (out.size() - start < plain.size()) return true;
    out.resize(start);
    return false;
  }

  Result<void> decompress(std::string_view block, size_t bytes_max,
                          std::string& out) const override {
    const size_t start = out.size();
    for (size_t at = 0; at < block.size(); ++at) {
      const char byte = block[at];
      if (byte == '\0' && ++at == block.size())
        return fail(Fault::corrupt, "a compressed block is damaged");
      out.append(byte == '\0' ? static_cast<unsigned char>(block[at]) : 1, byte);
      if (out.size() - start > bytes_max)
        return fail(Fault::corrupt, "a compressed block holds too many bytes");
    }
    return {};
  }
};

}  // namespace

const world::BlockCodec& run_length_codec() {
  static const RunLengthCodec codec;
  return codec;
}

}  // namespace coterie::sim
