// See frame_compression.h.
#include "coterie/server/net/peers/frame_compression.h"

namespace coterie::world {

namespace {
// A larger frame holds one huge write. Compressing it, once for each follower, would hold up all
// clients, and take twice its size in memory besides.
constexpr size_t packed_frame_bytes_max = 4u << 20;
}  // namespace

void FrameCompression::use_for(NodeId peer, bool on) {
  if (on || peers_.contains(peer)) peers_[peer].on = on;
}

void FrameCompression::pack(NodeId to, std::vector<Payload>& parts) {
  const auto peer = peers_.find(to);
  if (peer == peers_.end() || !peer->second.on) return;
  size_t size = 0;
  for (const Payload& part : parts) size += part.size();
  peer->second.bytes.before += size;
  if (size >= bytes_min && size <= packed_frame_bytes_max) {
    plain_.reserve(size);
    for (const Payload& part : parts) plain_ += part.view();
    packed_ = compressed_kind;
    if (compressor_.compress(plain_, packed_) && packed_.size() < size) {
      size = packed_.size();
      parts.assign(1, Payload::copy_of(packed_));
    }
    release_buffers();
  }
  peer->second.bytes.after += size;
}

Result<Payload> FrameCompression::unpack(Payload frame) {
  if (!frame.view().starts_with(compressed_kind)) return frame;
  const Result<void> done =
      decompressor_.decompress(frame.view().substr(1), frame_bytes_max, plain_);
  if (done) frame = Payload::copy_of(plain_);
  release_buffers();
  if (!done) return std::unexpected(done.error());
  return frame;
}

CompressedBytes FrameCompression::bytes(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found == peers_.end() ? CompressedBytes() : found->second.bytes;
}

// A rare large frame must not leave its memory behind.
void FrameCompression::release_buffers() {
  constexpr size_t kept_bytes_max = 2u << 20;
  for (std::string* buffer : {&plain_, &packed_}) {
    buffer->clear();
    if (buffer->capacity() > kept_bytes_max) buffer->shrink_to_fit();
  }
}

}  // namespace coterie::world
