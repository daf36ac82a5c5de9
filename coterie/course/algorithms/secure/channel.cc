// See channel.h.
#include "coterie/course/algorithms/secure/channel.h"

#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/crc32c.h"

namespace coterie::secure {

namespace {

constexpr size_t checksum_size = 4;

std::optional<SharedKey> cipher_key(const Protection& protection, SharedKey key) {
  return protection.encryption ? std::optional(key) : std::nullopt;
}

}  // namespace

std::string checksum_of(std::string_view message) {
  const uint32_t crc = crc32c(message);
  std::string bytes(checksum_size, '\0');
  for (size_t i = 0; i < checksum_size; ++i) bytes[i] = static_cast<char>(crc >> (8 * i));
  return bytes;
}

Record Sender::seal(std::string message) {
  if (protection_.checksum) message += checksum_of(message);
  if (protection_.sequence_numbers) sent_ += 1;
  Record record{{sent_, Text(std::move(message), cipher_key(protection_, key_))}};
  if (protection_.authentication) record.mac.emplace(record.content, key_);
  return record;
}

Receiver::Receiver(const Protection& protection, SharedKey key)
    : protection_(protection), key_(key) {
  COTERIE_ASSERT(protection.window >= 1 && protection.window <= 64);
}

Result<std::string> Receiver::open(const Record& record) {
  if (protection_.authentication && !(record.mac && record.mac->matches(record.content, key_)))
    return fail(Fault::corrupt, "wrong MAC");
  std::optional<std::string> message = record.content.text.read(cipher_key(protection_, key_));
  if (!message) return fail(Fault::corrupt, "wrong key");
  if (protection_.checksum) {
    const size_t size = message->size() - std::min(message->size(), checksum_size);
    const std::string checksum = message->substr(size);
    message->resize(size);
    if (checksum != checksum_of(*message)) return fail(Fault::corrupt, "wrong checksum");
  }
  if (protection_.sequence_numbers) {
    COTERIE_CHECK(note_sequence(record.content.sequence));
  }
  return *std::move(message);
}

Result<void> Receiver::note_sequence(uint64_t sequence) {
  if (sequence > newest_) {
    seen_ = sequence - newest_ < 64 ? seen_ << (sequence - newest_) : 0;
    newest_ = sequence;
  }
  if (newest_ - sequence >= protection_.window) {
    COTERIE_COVERAGE_MARK("secure: a record behind the window");
    return fail(Fault::refused, "too old");
  }
  const uint64_t bit = uint64_t{1} << (newest_ - sequence);
  if ((seen_ & bit) != 0) return fail(Fault::refused, "seen before");
  seen_ |= bit;
  return {};
}

}  // namespace coterie::secure
