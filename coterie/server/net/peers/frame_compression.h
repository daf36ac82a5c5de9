// Compresses the frames for chosen peers (docs/formats/frame.md). Each frame stands alone, so frames
// may be lost or sent as they are. One that would not become shorter is sent as it is: nothing ever
// grows.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/result.h"
#include "coterie/server/compression/compression.h"
#include "coterie/server/world/world.h"

namespace coterie::world {

class FrameCompression {
 public:
  // The first byte of a compressed frame. No frame of a node begins with it.
  static constexpr char compressed_kind = 3;
  // Heartbeats, acknowledgements and single small writes are not worth the time.
  static constexpr size_t bytes_min = 512;

  void use_for(NodeId peer, bool on);
  // Replaces the parts of a frame for `to`, if it is compressed.
  void pack(NodeId to, std::vector<Payload>& parts);
  // The frame as its sender gave it. Faces bytes from a peer. Fault::corrupt: it is damaged, or
  // holds more than frame_bytes_max.
  Result<Payload> unpack(Payload frame);
  CompressedBytes bytes(NodeId peer) const;

 private:
  struct Peer {
    bool on = false;
    CompressedBytes bytes;
  };

  void release_buffers();

  std::map<NodeId, Peer> peers_;
  compression::Compressor compressor_;
  compression::Decompressor decompressor_;
  std::string plain_, packed_;  // empty between calls
};

}  // namespace coterie::world
