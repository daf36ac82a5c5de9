// See backlog_format.h.
#include "coterie/server/log/backlog_format.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/server/world/world.h"

namespace coterie::store {

namespace {

constexpr std::string_view backlog_magic = "COTEREVT";
constexpr uint32_t backlog_format_version = 1, wide_backlog_format_version = 2;
constexpr size_t backlog_fixed_bytes = 32;  // of the header, before the wrapped key and the CRC
constexpr size_t backlog_batch_header_bytes = 12;

std::string backlog_identity(const BacklogHeader& header) {
  char bytes[16];
  store_le(bytes, header.node.value);
  store_le(bytes + 8, header.stream);
  return std::string(backlog_magic).append(bytes, sizeof bytes);
}

size_t padded_size(const BacklogHeader& header, size_t bytes) {
  return bytes + (header.wide ? world::rest_of_sector(bytes) : 0);
}

Payload take_padded(const BacklogHeader& header, PayloadBuilder& out) {
  const size_t padding = padded_size(header, out.size()) - out.size();
  std::fill_n(out.extend(padding), padding, '\0');
  return out.take();
}

// It depends on the place, so that bytes inside a user's value never pass for a batch.
uint32_t batch_header_crc(const char* batch, uint64_t stream, uint64_t offset) {
  char bytes[24];
  store_le(bytes, stream);
  store_le(bytes + 8, offset);
  std::copy_n(batch, 8, bytes + 16);
  return crc32c({bytes, sizeof bytes});
}

// The stored body of the batch at this offset; empty: there is no good one.
std::string_view backlog_batch_at(std::string_view file, uint64_t stream, size_t offset) {
  if (file.size() - offset <= backlog_batch_header_bytes) return {};
  const char* batch = file.data() + offset;
  const auto size_bytes = load_le<uint32_t>(batch);
  if (size_bytes > file.size() - offset - backlog_batch_header_bytes ||
      load_le<uint32_t>(batch + 8) != batch_header_crc(batch, stream, offset))
    return {};
  const std::string_view stored = file.substr(offset + backlog_batch_header_bytes, size_bytes);
  return load_le<uint32_t>(batch + 4) == crc32c(stored) ? stored : std::string_view();
}

// Empty: it fails authentication.
Payload decrypt_backlog_batch(const DataKey& key, size_t offset, std::string_view stored) {
  if (stored.size() <= seal_bytes) return {};
  PayloadBuilder body(stored.size() - seal_bytes);
  char* out = body.extend(stored.size() - seal_bytes);
  return key.open(static_cast<uint32_t>(offset), {}, stored, out) ? body.take() : Payload();
}

}  // namespace

std::string BacklogName::text() const {
  return fmt::format("{:010}-{:016x}.eventual", sequence, stream);
}

std::optional<BacklogName> BacklogName::parse(std::string_view name) {
  if (name.size() < 27) return std::nullopt;
  BacklogName parsed;
  std::from_chars(name.data(), name.data() + 10, parsed.sequence);
  std::from_chars(name.data() + 11, name.data() + 27, parsed.stream, 16);
  return parsed.text() == name ? std::optional(parsed) : std::nullopt;
}

BacklogHeader make_backlog_header(NodeId node, uint64_t stream, const Keyring* keys) {
  BacklogHeader header{node, stream};
  if (keys != nullptr) header.key = keys->make_key(backlog_identity(header));
  return header;
}

Payload encode_backlog_header(const BacklogHeader& header) {
  PayloadBuilder out(backlog_header_bytes_max);
  char* at = out.extend(backlog_fixed_bytes);
  backlog_magic.copy(at, backlog_magic.size());
  store_le(at + 8, header.wide ? wide_backlog_format_version : backlog_format_version);
  store_le(at + 12, static_cast<uint32_t>(header.key.wrapped.size()));
  store_le(at + 16, header.node.value);
  store_le(at + 24, header.stream);
  out.append(header.key.wrapped);
  const uint32_t crc = crc32c(out.view());
  store_le(out.extend(4), crc);
  return take_padded(header, out);
}

Result<BacklogHeader> decode_backlog_header(std::string_view file) {
  const auto damaged = [] { return fail(Fault::corrupt, "its header is damaged"); };
  if (file.size() < backlog_fixed_bytes || !file.starts_with(backlog_magic)) return damaged();
  const auto key_bytes = load_le<uint32_t>(file.data() + 12);
  if (key_bytes != 0 && key_bytes != wrapped_key_bytes) return damaged();
  const size_t crc_at = backlog_fixed_bytes + key_bytes;
  if (file.size() < crc_at + 4 ||
      load_le<uint32_t>(file.data() + crc_at) != crc32c(file.substr(0, crc_at)))
    return damaged();
  const auto version = load_le<uint32_t>(file.data() + 8);
  if (version != backlog_format_version && version != wide_backlog_format_version) {
    return fail(
        Fault::invalid,
        fmt::format("it has format {}, and this program knows {}: use the program that wrote it",
                    version, wide_backlog_format_version));
  }
  BacklogHeader header{NodeId(load_le<uint64_t>(file.data() + 16)),
                       load_le<uint64_t>(file.data() + 24)};
  header.wide = version == wide_backlog_format_version;
  header.key.wrapped = file.substr(backlog_fixed_bytes, key_bytes);
  return header;
}

Payload encode_backlog_batch(const BacklogHeader& header, uint64_t offset, std::string_view body) {
  const size_t stored_bytes = body.size() + (header.key ? seal_bytes : 0);
  PayloadBuilder out(padded_size(header, backlog_batch_header_bytes + stored_bytes));
  char* batch = out.extend(backlog_batch_header_bytes + stored_bytes);
  char* stored = batch + backlog_batch_header_bytes;
  body.copy(stored + stored_bytes - body.size(), body.size());
  if (header.key) {
    header.key.seal(header.key.draw_salt(), static_cast<uint32_t>(offset), {},
                    {stored, stored_bytes});
  }
  store_le(batch, static_cast<uint32_t>(stored_bytes));
  store_le(batch + 4, crc32c({stored, stored_bytes}));
  store_le(batch + 8, batch_header_crc(batch, header.stream, offset));
  return take_padded(header, out);
}

Result<BacklogScan> scan_backlog(const Payload& file, uint64_t stream, const Keyring* keys) {
  BacklogScan scan;
  Result<BacklogHeader> header = decode_backlog_header(file.view());
  if (!header) {
    // The header is durable before anything is written behind it.
    bool unfinished =
        header.error().fault == Fault::corrupt &&
        (file.size() <= backlog_header_bytes_max || file.size() == world::physical_sector_bytes);
    for (size_t at = 0; unfinished && at < file.size(); ++at)
      unfinished = backlog_batch_at(file.view(), stream, at).empty();
    if (unfinished) return scan;
    return std::unexpected(std::move(header).error());
  }
  scan.header = *std::move(header);
  DataKey& key = scan.header.key;
  if (key) {
    COTERIE_TRY(unwrapped, Keyring::unwrap(keys, key.wrapped, backlog_identity(scan.header)));
    key = std::move(unwrapped);
  }
  size_t good_end = padded_size(scan.header, backlog_fixed_bytes + key.wrapped.size() + 4);
  for (size_t at = good_end; at < file.size();) {
    const std::string_view stored = backlog_batch_at(file.view(), scan.header.stream, at);
    Payload body;
    if (!stored.empty())
      body = key ? decrypt_backlog_batch(key, at, stored) : file.slice_of(stored);
    if (body.empty()) {
      ++at;
      continue;
    }
    scan.batches.push_back(std::move(body));
    scan.damaged_bytes += at - good_end;
    good_end = at = padded_size(scan.header, at + backlog_batch_header_bytes + stored.size());
  }
  scan.torn_bytes = file.size() - std::min(good_end, file.size());
  return scan;
}

}  // namespace coterie::store
