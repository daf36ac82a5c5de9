// A part is one object of a backup: a snapshot, a segment of the log, a manifest or a head. It is a
// row of frames, each compressed, encrypted and checksummed by itself, so that a part of any size
// passes through little memory (docs/formats/backup.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/operate/object_store/object_store.h"
#include "coterie/server/compression/compression.h"
#include "coterie/server/log/keyring.h"
#include "coterie/server/node/messages/backup_piece.h"

namespace coterie::backup {

using node::LogPosition;

inline constexpr uint32_t backup_format_version = 1;
inline constexpr size_t frame_bytes_max = 64u << 20;

enum class PartKind : uint8_t { snapshot = 1, segment = 2, manifest = 3, head = 4 };
enum class FrameKind : uint8_t { header = 1, key = 2, data = 3, digests = 4, end = 5 };

// It is never encrypted, but the part's key is bound to it.
struct PartHeader {
  uint32_t version = backup_format_version;
  PartKind kind = PartKind::snapshot;
  ClusterId cluster = {};
  std::string chain = {};
  // Of a segment: the entry before its first. Of a head: the chain's last. Else the snapshot's.
  LogPosition position = {};
  int64_t until_ms = 0;  // all writes that were acknowledged before are in the chain
  uint64_t keys = 0;
  uint64_t snapshot_bytes = 0;  // from here on only in a manifest
  store::KeyId master_key = 0;
  // How far the other chains went when this one began: those of its cluster, and all. That can be
  // beyond this chain's end, because both a history and a clock can go back.
  Index earlier_index = {};
  int64_t earlier_until_ms = 0;
  // The rest is for sharded clusters.
  node::Point point = {};              // at which the part ends (points.h)
  GroupId group = {};                  // of a data group's segment
  std::vector<GroupId> left_out = {};  // groups that the snapshot lacks

  uint32_t safeguards = 0;  // of the node that was read

  static constexpr size_t wire_fields_min = 11;
};

class PartWriter {
 public:
  // `out` outlives the writer. The part is encrypted if `keys` has a current key.
  PartWriter(object_store::ObjectWriter& out, const PartHeader& header, const store::Keyring* keys);

  // REQUIRES: bytes.size() <= frame_bytes_max
  Result<void> add(FrameKind kind, std::string_view bytes);
  // Ends the part and its object. `digest`: of a snapshot's state, as the node has recorded it.
  Result<void> finish(uint64_t digest = 0);
  uint64_t stored_bytes() const { return stored_bytes_; }

 private:
  void encode(FrameKind kind, std::string_view bytes);

  object_store::ObjectWriter& out_;
  compression::Compressor compressor_;
  store::DataKey key_;
  store::Salt salt_{};
  uint32_t frames_ = 0;
  uint64_t stored_bytes_ = 0;
  std::string unwritten_;
};

// Any bytes will do. Fault::corrupt: the part is damaged or cut short. Fault::invalid: it is of a
// newer format, or its key was not given. Other faults are those of the storage. Only their messages
// name the object.
class PartReader {
 public:
  struct Frame {
    FrameKind kind;
    std::string_view bytes;  // valid until the next call
  };

  explicit PartReader(object_store::ObjectReader& in) : in_(in) {}

  // Once, first.
  Result<PartHeader> open(const store::Keyring* keys);
  // The next frame of data or digests. None: the part has ended, and is whole.
  Result<std::optional<Frame>> next();
  // In place of the two: compares all checksums, for which no key is needed.
  Result<void> check();

  store::KeyId master_key() const { return key_.master(); }
  uint64_t digest() const { return digest_; }  // after the end
  uint64_t stored_bytes() const { return stored_bytes_; }

 private:
  Result<std::string_view> take(size_t count);
  Result<void> take_magic();
  Result<Frame> take_frame();
  Result<void> take_nothing();

  object_store::ObjectReader& in_;
  compression::Decompressor decompressor_;
  store::DataKey key_;
  std::string_view unread_;
  std::string gathered_, decrypted_, plain_;
  bool compressed_ = false;  // the last frame
  uint32_t frames_ = 0;
  uint64_t stored_bytes_ = 0;
  uint64_t digest_ = 0;
};

// Fault::invalid, with what to do, unless `needed` is 0 or one of `keys`.
Result<void> check_key(store::KeyId needed, const store::Keyring* keys);

}  // namespace coterie::backup
