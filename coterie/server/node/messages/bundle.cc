// See bundle.h.
#include "coterie/server/node/messages/bundle.h"

#include "coterie/base/codec.h"

namespace coterie::node {

Payload encode_bundle_head(std::span<const uint32_t> sizes) {
  PayloadBuilder out(1 + sizeof(uint32_t) + sizes.size_bytes());
  out.push(bundle_kind);
  wire::encode(out, static_cast<uint32_t>(sizes.size()));
  for (const uint32_t size : sizes) wire::encode(out, size);
  return out.take();
}

std::optional<std::vector<Payload>> open_bundle(const Payload& bundle) {
  constexpr size_t frames_max = 1u << 16;
  WireReader in(bundle);
  in.take(1);
  const size_t count = in.integer<uint32_t>();
  if (!is_bundle(bundle) || count > frames_max) return std::nullopt;
  const std::string_view sizes = in.take(count * sizeof(uint32_t));
  std::vector<Payload> frames;
  frames.reserve(sizes.size() / sizeof(uint32_t));
  for (size_t at = 0; at < sizes.size(); at += sizeof(uint32_t))
    frames.push_back(in.take_payload(load_le<uint32_t>(sizes.data() + at)));
  if (!in.ok() || in.remaining() > 0) return std::nullopt;
  return frames;
}

}  // namespace coterie::node
