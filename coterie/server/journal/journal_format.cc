// See journal_format.h.
#include "coterie/server/journal/journal_format.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/mutant.h"

namespace coterie::journal {

namespace {

constexpr std::string_view journal_magic = "COTJOURN";
constexpr uint32_t journal_format_version = 1;
constexpr size_t batch_header_bytes = 32, record_header_bytes = 16;
constexpr std::array<char, sector_bytes> zero_sector{};

std::string_view zeros(uint64_t count) { return {zero_sector.data(), static_cast<size_t>(count)}; }

// A log pads each write to a whole sector, which is most of a small one.
size_t trailing_zeros(std::string_view bytes) {
  size_t count = 0;
  for (size_t step = sector_bytes / 2; step > 0; step /= 2) {
    if (bytes.substr(0, bytes.size() - count).ends_with(zeros(step))) count += step;
  }
  return count;
}

uint32_t header_crc(const char* at) { return crc32c({at + 16, 16}, crc32c({at, 12})); }

// Null: neither copy is good.
const char* good_header(const Payload& file) {
  for (size_t at = 0; at < ring_offset && at + sector_bytes <= file.size(); at += sector_bytes) {
    const char* header = file.data() + at;
    if (file.view().substr(at).starts_with(journal_magic) &&
        load_le<uint32_t>(header + 12) == header_crc(header))
      return header;
  }
  return nullptr;
}

}  // namespace

std::vector<Payload> parts_of(std::span<const Patch> patches) {
  const Payload padding = Payload::copy_of(zeros(sector_bytes));
  std::vector<Payload> parts;
  parts.reserve(2 * patches.size());
  for (const Patch& patch : patches) {
    parts.push_back(patch.bytes);
    if (patch.zeros > 0) parts.push_back(padding.slice(0, patch.zeros));
  }
  return parts;
}

Payload patched(Payload piece, uint64_t offset, std::span<const Patch> patches) {
  PayloadBuilder copy;
  const auto put = [&](uint64_t at, std::string_view bytes) {
    const uint64_t from = std::max(at, offset);
    const uint64_t to = std::min(at + bytes.size(), offset + piece.size());
    if (from >= to) return;
    if (copy.size() == 0) copy.append(piece.view());
    copy.overwrite(from - offset, bytes.substr(from - at, to - from));
  };
  for (const Patch& patch : patches) {
    put(patch.offset, patch.bytes.view());
    put(patch.end() - patch.zeros, zeros(patch.zeros));
  }
  return copy.size() == 0 ? piece : copy.take();
}

uint32_t generation_of(const store::SegmentHeader& header) {
  return store::record_seed(header.sequence, header.replica, header.secret);
}

BatchEncoder::BatchEncoder() { out_.extend(batch_header_bytes); }

void BatchEncoder::add(std::string_view file, uint32_t generation, uint64_t offset,
                       std::span<const Payload> parts) {
  const size_t padding = parts.empty() ? 0 : trailing_zeros(parts.back().view());
  size_t bytes = 0;
  for (const Payload& part : parts) bytes += part.size();
  char* at = out_.extend(record_header_bytes);
  store_le(at, generation);
  store_le(at + 4, static_cast<uint32_t>(offset));
  store_le(at + 8, static_cast<uint32_t>(bytes - padding));
  store_le(at + 12, static_cast<uint16_t>(padding));
  store_le(at + 14, static_cast<uint16_t>(file.size()));
  out_.append(file);
  for (const Payload& part : parts)
    out_.append(part.view().substr(0, part.size() - (&part == &parts.back() ? padding : 0)));
}

Payload BatchEncoder::take(const BatchHeader& header) {
  char front[batch_header_bytes];
  store_le(front + 4, static_cast<uint32_t>(out_.size()));
  store_le(front + 8, header.secret);
  store_le(front + 16, header.number);
  store_le(front + 24, header.first_needed);
  store_le(front, crc32c(out_.view().substr(sizeof front), crc32c({front + 4, sizeof front - 4})));
  out_.overwrite(0, {front, sizeof front});
  out_.append(zeros(world::rest_of_sector(out_.size())));
  return out_.take();
}

std::optional<Batch> decode_batch(const Payload& bytes) {
  if (bytes.size() < batch_header_bytes) return std::nullopt;
  const char* front = bytes.data();
  const size_t size = load_le<uint32_t>(front + 4);
  if (size < batch_header_bytes || size > bytes.size() ||
      load_le<uint32_t>(front) != crc32c({front + 4, size - 4}))
    return std::nullopt;
  Batch batch{
      {load_le<uint64_t>(front + 8), load_le<uint64_t>(front + 16), load_le<uint64_t>(front + 24)},
      {}};
  for (size_t at = batch_header_bytes; at < size;) {
    if (size - at < record_header_bytes) return std::nullopt;
    const char* record = front + at;
    at += record_header_bytes;
    const size_t length = load_le<uint32_t>(record + 8), name = load_le<uint16_t>(record + 14);
    const uint64_t padding = load_le<uint16_t>(record + 12);
    if (length == 0 || uint64_t{length} + name > size - at || padding > sector_bytes)
      return std::nullopt;
    batch.records.push_back(
        {{front + at, name},
         load_le<uint32_t>(record),
         {load_le<uint32_t>(record + 4), bytes.slice(at + name, length), padding}});
    at += name + length;
  }
  return batch;
}

Payload encode_journal_header(uint64_t secret, uint64_t file_bytes) {
  std::string sector(journal_magic);
  sector.resize(sector_bytes);
  store_le(&sector[8], journal_format_version);
  store_le(&sector[16], secret);
  store_le(&sector[24], file_bytes);
  store_le(&sector[12], header_crc(sector.data()));
  return Payload::copy_of(sector + sector);
}

// One batch is written at a time. So all before the newest good one were complete, and it says which of
// them must still be there.
Result<JournalScan> scan_journal(const Payload& file) {
  const char* header = good_header(file);
  if (header == nullptr) return JournalScan{{}, "both copies of its header are bad"};
  if (const auto version = load_le<uint32_t>(header + 8); version != journal_format_version) {
    return fail(
        Fault::invalid,
        fmt::format("{} has format {}, this program knows {}: use the program that wrote it",
                    journal_file, version, journal_format_version));
  }
  JournalScan scan;
  if (load_le<uint64_t>(header + 24) != file.size()) scan.damage = "its size has changed";
  std::map<uint64_t, Batch> batches;
  for (size_t at = ring_offset; at + sector_bytes <= file.size(); at += sector_bytes) {
    if (load_le<uint64_t>(file.data() + at + 8) != load_le<uint64_t>(header + 16)) continue;
    if (const auto batch = decode_batch(file.slice(at, file.size() - at)))
      batches[batch->header.number] = *batch;
  }
  if (batches.empty()) return scan;
  uint64_t expected = batches.rbegin()->second.header.first_needed;
  for (const auto& [number, batch] : batches) {
    if (number < expected) continue;
    if (number > expected && !COTERIE_MUTANT("disk-journal-hole-overlooked"))
      scan.damage = fmt::format("batch {} is bad", expected);
    scan.records.insert(scan.records.end(), batch.records.begin(), batch.records.end());
    expected = number + 1;
  }
  return scan;
}

}  // namespace coterie::journal
