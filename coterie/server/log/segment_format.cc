// See segment_format.h. Encoding; what is read back is checked in segment_scan.cc.
#include "coterie/server/log/segment_format.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/mutant.h"

namespace coterie::store {

namespace {

constexpr std::string_view segment_magic = "COTERLOG";
constexpr std::string_view segment_suffix = ".log";
constexpr std::string_view unfinished_suffix = ".tmp";
constexpr size_t header_used_bytes = 64;
constexpr size_t sequence_digits = 10;
constexpr size_t usual_records = 4;  // a batch of so many needs no second allocation

// A record's header and padding.
size_t frame_bytes(const Payload& body) {
  return static_cast<size_t>(record_bytes(body.size()) - body.size());
}

// Of the body of an encrypted record: what follows its ciphertext.
size_t trailer_bytes(const char* record) {
  constexpr auto opening = static_cast<uint16_t>(RecordKind::opening) | record_encrypted;
  return load_le<uint16_t>(record + 12) == opening ? wrapped_key_bytes : 0;
}

uint32_t format_version_of(const SegmentHeader& header) {
  if (header.wrapped_key.empty())
    return header.secret == 0 ? log_format_version : reused_log_format_version;
  return header.secret == 0 ? encrypted_log_format_version : reused_encrypted_log_format_version;
}

}  // namespace

std::string segment_name(uint32_t sequence) {
  return fmt::format("{:010}{}", sequence, segment_suffix);
}

std::optional<uint32_t> segment_sequence(std::string_view name) {
  if (name.size() != sequence_digits + segment_suffix.size()) return std::nullopt;
  if (name.substr(sequence_digits) != segment_suffix) return std::nullopt;
  uint32_t sequence = 0;
  const char* end = name.data() + sequence_digits;
  const auto [stopped, error] = std::from_chars(name.data(), end, sequence);
  if (error != std::errc{} || stopped != end || sequence == 0) return std::nullopt;
  return sequence;
}

std::string unfinished_segment_name(uint32_t sequence) {
  return segment_name(sequence).append(unfinished_suffix);
}

bool is_unfinished_segment(std::string_view name) {
  if (!name.ends_with(unfinished_suffix)) return false;
  name.remove_suffix(unfinished_suffix.size());
  return segment_sequence(name).has_value();
}

std::string segment_identity(uint32_t sequence, const ReplicaId& replica) {
  char bytes[20];
  store_le(bytes, sequence);
  store_le(bytes + 4, replica.high);
  store_le(bytes + 12, replica.low);
  return std::string(segment_magic).append(bytes, sizeof bytes);
}

Payload encode_segment_header(const SegmentHeader& header) {
  PayloadBuilder out(segment_header_bytes);
  char* at = out.extend(segment_header_bytes);
  std::fill_n(at, segment_header_bytes, '\0');
  segment_magic.copy(at, segment_magic.size());
  const std::string& wrapped = header.wrapped_key;
  store_le(at + 8, format_version_of(header));
  store_le(at + 16, header.sequence);
  if (!wrapped.empty()) store_le(at + 20, crc32c(wrapped));
  wrapped.copy(at + header_used_bytes, wrapped_key_bytes);
  store_le(at + 24, header.cluster.high);
  store_le(at + 32, header.cluster.low);
  store_le(at + 40, header.replica.high);
  store_le(at + 48, header.replica.low);
  store_le(at + 56, static_cast<uint32_t>(header.size_bytes));
  store_le(at + 60, header.secret);
  store_le(at + 12, crc32c({at + 16, header_used_bytes - 16}, crc32c({at, 12})));
  return out.take();
}

Result<SegmentHeader> decode_segment_header(std::string_view bytes) {
  if (bytes.size() < segment_header_bytes) {
    return fail(Fault::corrupt, "segment shorter than its header");
  }
  const char* at = bytes.data();
  if (bytes.substr(0, 8) != segment_magic) return fail(Fault::corrupt, "no segment header");
  if (load_le<uint32_t>(at + 12) != crc32c({at + 16, header_used_bytes - 16}, crc32c({at, 12}))) {
    return fail(Fault::corrupt, "segment header fails its CRC");
  }
  const auto version = load_le<uint32_t>(at + 8);
  if (version < log_format_version || version > reused_encrypted_log_format_version) {
    return fail(Fault::invalid,
                fmt::format("log segment of format {}, this program knows {}: use the program that "
                            "wrote it",
                            version, reused_encrypted_log_format_version));
  }
  SegmentHeader header;
  if (version == encrypted_log_format_version || version == reused_encrypted_log_format_version) {
    header.wrapped_key = bytes.substr(header_used_bytes, wrapped_key_bytes);
    if (load_le<uint32_t>(at + 20) != crc32c(header.wrapped_key) &&
        !COTERIE_MUTANT("damaged-key-taken-for-wrong-key")) {
      return fail(Fault::corrupt, "segment's wrapped key fails its CRC");
    }
  }
  header.sequence = load_le<uint32_t>(at + 16);
  header.cluster.high = load_le<uint64_t>(at + 24);
  header.cluster.low = load_le<uint64_t>(at + 32);
  header.replica.high = load_le<uint64_t>(at + 40);
  header.replica.low = load_le<uint64_t>(at + 48);
  header.size_bytes = load_le<uint32_t>(at + 56);
  header.secret = load_le<uint32_t>(at + 60);
  return header;
}

Payload encode_opening(const LogEnd& predecessor) {
  char body[opening_body_bytes] = {};
  store_le(body, predecessor.sequence);
  store_le(body + 8, predecessor.offset);
  return Payload::copy_of({body, sizeof body});
}

Payload encode_reset(Index next) {
  char body[reset_body_bytes];
  store_le(body, next.value);
  return Payload::copy_of({body, sizeof body});
}

uint32_t record_seed(uint32_t sequence, const ReplicaId& replica, uint32_t secret) {
  char bytes[20];
  store_le(bytes, sequence);
  store_le(bytes + 4, replica.high);
  store_le(bytes + 12, replica.low);
  return crc32c({bytes, sizeof bytes},
                COTERIE_MUTANT("reused-segment-without-secret") ? 0 : secret);
}

uint32_t record_crc(std::string_view header, std::string_view body, uint32_t seed) {
  uint32_t crc = crc32c(header.substr(0, 8), seed);
  crc = crc32c(header.substr(12, record_header_bytes - 12), crc);
  return crc32c(body.substr(0, entry_header_bytes), crc);
}

std::optional<Payload> decrypt_record(std::string_view record, const DataKey& key) {
  const size_t length = load_le<uint32_t>(record.data());
  const size_t trailer = trailer_bytes(record.data());
  if (length <= record_ciphertext_at + trailer) return std::nullopt;
  char associated[record_header_bytes];
  record.copy(associated, sizeof associated);
  store_le(associated + 8, uint32_t{0});
  const std::string_view sealed =
      record.substr(record_header_bytes + record_seal_at, length - record_seal_at - trailer);
  PayloadBuilder body(sealed.size() - seal_bytes);
  if (!key.open(load_le<uint32_t>(associated + 16), {associated, sizeof associated}, sealed,
                body.extend(sealed.size() - seal_bytes))) {
    return std::nullopt;
  }
  return body.take();
}

BatchBuilder::BatchBuilder(uint32_t sequence, const ReplicaId& replica, uint64_t start,
                           const DataKey* key, uint64_t expected_bytes, uint32_t secret, bool wide)
    : key_(key != nullptr && *key ? key : nullptr),
      sequence_(sequence),
      seed_(record_seed(sequence, replica, secret)),
      last_flags_(static_cast<uint16_t>(record_last_of_batch | (wide ? record_of_wide_batch : 0))),
      start_(start),
      end_(start),
      frame_(key_ != nullptr ? behind_record(expected_bytes, last_flags_)
                             : usual_records * record_bytes(1) + behind_record(1, last_flags_)) {
  parts_.reserve(2 * usual_records + 1);
}

void BatchBuilder::add_header(uint16_t kind, uint64_t body_bytes) {
  char* at = frame_.extend(record_header_bytes);
  store_le(at, static_cast<uint32_t>(body_bytes));
  store_le(at + 4, sequence_);
  store_le(at + 8, uint32_t{0});
  store_le(at + 12, kind);
  store_le(at + 14, uint16_t{0});
  store_le(at + 16, static_cast<uint32_t>(end_));
  store_le(at + 20, static_cast<uint32_t>(start_));
}

void BatchBuilder::add(RecordKind kind, Payload body) {
  COTERIE_ASSERT(!body.empty() && end_with(body.size()) <= segment_bytes_max);
  if (key_ != nullptr) return add_encrypted(kind, body.view());
  add_header(static_cast<uint16_t>(kind), body.size());
  const size_t padding = frame_bytes(body) - record_header_bytes;
  std::fill_n(frame_.extend(padding), padding, '\0');
  end_ += record_bytes(body.size());
  parts_.emplace_back();
  parts_.push_back(std::move(body));
}

// Leaves the plaintext in its place: the last record's header, which is authenticated, is not final
// before take().
void BatchBuilder::add_encrypted(RecordKind kind, std::string_view body) {
  const std::string_view trailer =
      kind == RecordKind::opening ? std::string_view(key_->wrapped) : std::string_view();
  const uint64_t length = record_ciphertext_at + body.size() + trailer.size();
  add_header(static_cast<uint16_t>(static_cast<uint16_t>(kind) | record_encrypted), length);
  frame_.extend(record_ciphertext_at);
  frame_.append(body);
  frame_.append(trailer);
  const uint64_t padding = record_bytes(length) - record_header_bytes - length;
  std::fill_n(frame_.extend(padding), padding, '\0');
  end_ += record_bytes(length);
}

Payload BatchBuilder::take_encrypted() {
  COTERIE_ASSERT(end_ > start_);
  const uint64_t padding = end() - end_;
  char* const records_end = frame_.extend(padding);
  std::fill_n(records_end, padding, '\0');
  const Salt salt = key_->draw_salt();
  for (char* record = records_end - (end_ - start_); record < records_end;) {
    const size_t length = load_le<uint32_t>(record);
    char* const body = record + record_header_bytes;
    char* const next = record + record_bytes(length);
    if (next == records_end) store_le(record + 14, last_flags_);
    const std::string_view header(record, record_header_bytes);
    const size_t sealed_bytes = length - size_t{record_seal_at};
    key_->seal(salt, load_le<uint32_t>(record + 16), header,
               {body + record_seal_at, sealed_bytes - trailer_bytes(record)});
    store_le(body, crc32c({body + record_seal_at, sealed_bytes}));
    store_le(record + 8, record_crc(header, {body, length}, seed_));
    record = next;
  }
  return frame_.take();
}

std::vector<Payload> BatchBuilder::take() {
  if (key_ != nullptr) {
    parts_.push_back(take_encrypted());
    return std::exchange(parts_, {});
  }
  COTERIE_ASSERT(!parts_.empty());
  char flags[2];
  store_le(flags, last_flags_);
  frame_.overwrite(frame_.size() - frame_bytes(parts_.back()) + 14, {flags, sizeof flags});
  const uint64_t padding = end() - end_;
  std::fill_n(frame_.extend(padding), padding, '\0');
  for (size_t body = 1, header = 0; body < parts_.size(); body += 2) {
    char crc[4];
    store_le(crc, record_crc(frame_.view().substr(header), parts_[body].view(), seed_));
    frame_.overwrite(header + 8, {crc, sizeof crc});
    header += frame_bytes(parts_[body]);
  }
  const Payload frame = frame_.take();
  size_t from = 0;
  for (size_t body = 1, header = 0; body < parts_.size(); body += 2) {
    const size_t to = header + record_header_bytes;
    parts_[body - 1] = frame.slice(from, to - from);
    from = to;
    header += frame_bytes(parts_[body]);
  }
  if (from < frame.size()) parts_.push_back(frame.slice(from, frame.size() - from));
  return std::exchange(parts_, {});
}

}  // namespace coterie::store
