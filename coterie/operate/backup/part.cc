// See part.h.
#include "coterie/operate/backup/part.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"

namespace coterie::backup {

namespace {

constexpr std::string_view part_magic = "COTERBAK";
// u32 size of the body, u8 kind, u8 whether it is compressed, u32 CRC32C.
constexpr size_t frame_kind_at = 4, frame_compressed_at = 5, frame_crc_at = 6;
constexpr size_t frame_head_bytes = 10;

// The frame's number is the seed, so that a frame counts only in its place.
uint32_t frame_crc(std::string_view head, std::string_view body, uint32_t number) {
  return crc32c(body, crc32c(head.substr(0, frame_crc_at), number));
}

std::array<char, 2> frame_traits(FrameKind kind, bool compressed) {
  return {static_cast<char>(kind), static_cast<char>(compressed)};
}

}  // namespace

Result<void> check_key(store::KeyId needed, const store::Keyring* keys) {
  if (needed == 0 || (keys != nullptr && keys->has(needed))) return {};
  if (keys == nullptr) {
    return fail(Fault::invalid,
                fmt::format("the backup is encrypted, and no key was given: give the key with the "
                            "id {} by --key-file or --key-command",
                            store::key_id_text(needed)));
  }
  return fail(
      Fault::invalid,
      fmt::format("wrong key: the backup needs the key with the id {}, and the key that was "
                  "given has the id {}. A key file may list older keys on further lines",
                  store::key_id_text(needed), store::key_id_text(keys->current())));
}

PartWriter::PartWriter(object_store::ObjectWriter& out, const PartHeader& header,
                       const store::Keyring* keys)
    : out_(out), unwritten_(part_magic) {
  const Payload about = to_wire(header);
  store::DataKey key = keys == nullptr ? store::DataKey{} : keys->make_key(about.view());
  encode(FrameKind::header, about.view());
  encode(FrameKind::key, key.wrapped);
  key_ = std::move(key);
  if (key_) salt_ = key_.draw_salt();
}

void PartWriter::encode(FrameKind kind, std::string_view bytes) {
  COTERIE_ASSERT(bytes.size() <= frame_bytes_max);
  const size_t start = unwritten_.size();
  unwritten_.append(frame_head_bytes + (key_ ? store::seal_bytes : 0), '\0');
  const bool compressed = kind == FrameKind::data && compressor_.compress(bytes, unwritten_);
  if (!compressed) unwritten_.append(bytes);
  char* head = unwritten_.data() + start;
  const std::span<char> body(head + frame_head_bytes, unwritten_.size() - start - frame_head_bytes);
  const auto traits = frame_traits(kind, compressed);
  if (key_) key_.seal(salt_, frames_, {traits.data(), traits.size()}, body);
  store_le(head, static_cast<uint32_t>(body.size()));
  std::copy(traits.begin(), traits.end(), head + frame_kind_at);
  store_le(head + frame_crc_at,
           frame_crc({head, frame_head_bytes}, {body.data(), body.size()}, frames_++));
}

Result<void> PartWriter::add(FrameKind kind, std::string_view bytes) {
  encode(kind, bytes);
  COTERIE_CHECK(out_.append(unwritten_));
  stored_bytes_ += unwritten_.size();
  unwritten_.clear();
  return {};
}

Result<void> PartWriter::finish(uint64_t digest) {
  char body[sizeof digest];
  store_le(body, digest);
  COTERIE_CHECK(add(FrameKind::end, {body, sizeof body}));
  return out_.finish();
}

// Memory is spent only on bytes that have come.
Result<std::string_view> PartReader::take(size_t count) {
  gathered_.clear();
  while (gathered_.size() + unread_.size() < count) {
    gathered_.append(unread_);
    COTERIE_TRY(piece, in_.next());
    if (piece.empty()) {
      return fail(Fault::corrupt,
                  fmt::format("it is cut short after {} bytes", stored_bytes_ + gathered_.size()));
    }
    unread_ = piece;
  }
  const std::string_view rest = unread_.substr(0, count - gathered_.size());
  unread_.remove_prefix(rest.size());
  stored_bytes_ += count;
  return gathered_.empty() ? rest : std::string_view(gathered_.append(rest));
}

Result<void> PartReader::take_magic() {
  COTERIE_TRY(magic, take(part_magic.size()));
  if (magic.starts_with("REDIS") || magic.starts_with("VALKEY"))
    return fail(Fault::corrupt, "it is no backup but an RDB file, which `coterie import` reads");
  if (magic != part_magic) return fail(Fault::corrupt, "it does not begin as a backup does");
  return {};
}

Result<PartReader::Frame> PartReader::take_frame() {
  const uint64_t offset = stored_bytes_;
  const auto damaged = [offset] {
    return fail(Fault::corrupt, fmt::format("the frame at byte {} fails its checksum", offset));
  };
  COTERIE_TRY(taken, take(frame_head_bytes));
  const std::string head(taken);
  const size_t size_bytes = load_le<uint32_t>(head.data());
  if (size_bytes > frame_bytes_max + store::seal_bytes) return damaged();
  COTERIE_TRY(body, take(size_bytes));
  if (frame_crc(head, body, frames_++) != load_le<uint32_t>(&head[frame_crc_at])) return damaged();
  compressed_ = head[frame_compressed_at] != 0;
  return Frame{static_cast<FrameKind>(head[frame_kind_at]), body};
}

Result<void> PartReader::take_nothing() {
  if (unread_.empty()) {
    COTERIE_TRY(piece, in_.next());
    if (piece.empty()) return {};
  }
  return fail(Fault::corrupt, fmt::format("other bytes follow its end at byte {}", stored_bytes_));
}

Result<PartHeader> PartReader::open(const store::Keyring* keys) {
  COTERIE_CHECK(take_magic());
  COTERIE_TRY(first, take_frame());
  const Payload about = Payload::copy_of(first.bytes);
  auto header = from_wire<PartHeader>(about);
  if (first.kind != FrameKind::header || !header)
    return fail(Fault::corrupt, "its header is malformed");
  if (header->version > backup_format_version) {
    return fail(Fault::invalid,
                fmt::format("the backup has format {}, and this program knows {}: use the version "
                            "that wrote it",
                            header->version, backup_format_version));
  }
  COTERIE_TRY(second, take_frame());
  const std::string_view wrapped = second.bytes;
  if (second.kind == FrameKind::key && wrapped.empty()) return header;
  if (second.kind != FrameKind::key || wrapped.size() != store::wrapped_key_bytes ||
      load_le<store::KeyId>(wrapped.data()) == 0)
    return fail(Fault::corrupt, "its key is malformed");
  COTERIE_CHECK(check_key(load_le<store::KeyId>(wrapped.data()), keys));
  COTERIE_TRY(key, store::Keyring::unwrap(keys, wrapped, about.view()));
  key_ = std::move(key);
  return header;
}

Result<std::optional<PartReader::Frame>> PartReader::next() {
  const uint64_t offset = stored_bytes_;
  const auto wrong = [offset](std::string_view what) {
    return fail(Fault::corrupt, fmt::format("the frame at byte {} {}", offset, what));
  };
  COTERIE_TRY(frame, take_frame());
  if (key_) {
    const auto traits = frame_traits(frame.kind, compressed_);
    decrypted_.resize(frame.bytes.size() - std::min(frame.bytes.size(), store::seal_bytes));
    if (!key_.open(frames_ - 1, {traits.data(), traits.size()}, frame.bytes, decrypted_.data()))
      return wrong("fails authentication");
    frame.bytes = decrypted_;
  }
  if (compressed_) {
    plain_.clear();
    if (!decompressor_.decompress(frame.bytes, frame_bytes_max, plain_))
      return wrong("cannot be decompressed");
    frame.bytes = plain_;
  }
  if (frame.kind == FrameKind::data || frame.kind == FrameKind::digests)
    return std::optional(frame);
  if (frame.kind != FrameKind::end || frame.bytes.size() != sizeof digest_)
    return wrong("is malformed");
  digest_ = load_le<uint64_t>(frame.bytes.data());
  COTERIE_CHECK(take_nothing());
  return std::optional<Frame>();
}

Result<void> PartReader::check() {
  COTERIE_CHECK(take_magic());
  while (true) {
    COTERIE_TRY(frame, take_frame());
    if (frame.kind == FrameKind::end) return take_nothing();
  }
}

}  // namespace coterie::backup
