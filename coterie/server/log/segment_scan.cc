// See segment_format.h. Reads a segment front to back. Where no good record stands, it looks for a
// good one of a later batch: that proves that the bad place had been written in full and was
// damaged afterwards, because a batch is submitted only when the one before it has completed.
#include <algorithm>
#include <array>
#include <cstring>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/mutant.h"
#include "coterie/server/log/segment_format.h"

namespace coterie::store {

namespace {

enum class Soundness : uint8_t { good, bad, unknown };

// Where the zeros begin that reach to the end of the file. Most of a segment is that, so it is
// asked once, by pages.
uint64_t used_bytes(std::string_view file) {
  constexpr size_t piece_bytes = 4096;
  static constexpr std::array<char, piece_bytes> zeros{};
  size_t end = file.size();
  while (end >= piece_bytes &&
         std::memcmp(&file[end - piece_bytes], zeros.data(), piece_bytes) == 0)
    end -= piece_bytes;
  while (end > 0 && file[end - 1] == 0) --end;
  return end;
}

struct Scanner {
  const Payload& file;
  uint32_t sequence;
  uint32_t seed;
  uint64_t used;       // behind it is nothing of this segment
  const DataKey& key;  // of the segment; empty: it has none, or it is lost

  const char* at(uint64_t offset) const { return file.data() + offset; }

  // The cheap half of the check, for the search: does a record of ours claim to stand here?
  bool claims(uint64_t offset) const {
    return load_le<uint32_t>(at(offset) + 4) == sequence &&
           load_le<uint32_t>(at(offset) + 16) == offset;
  }
  // It stands where it says, but in another file.
  bool is_of_another(uint64_t offset) const {
    return file.size() - offset >= record_header_bytes &&
           load_le<uint32_t>(at(offset) + 4) != sequence &&
           load_le<uint32_t>(at(offset) + 16) == offset;
  }
  uint16_t flags_at(uint64_t offset) const { return load_le<uint16_t>(at(offset) + 14); }
  uint64_t batch_start(uint64_t offset) const { return load_le<uint32_t>(at(offset) + 20); }

  Soundness read(uint64_t offset, Record& record) const;
  std::optional<Payload> body_at(uint64_t offset) const;
  RecordKind kind_at(uint64_t offset) const {
    return static_cast<RecordKind>(load_le<uint16_t>(at(offset) + 12) & ~record_encrypted);
  }
  bool is_encrypted(uint64_t offset) const {
    return (load_le<uint16_t>(at(offset) + 12) & record_encrypted) != 0;
  }
  bool good_ciphertext(uint64_t offset) const;
  std::string_view key_in_opening() const;
  bool good_header(uint64_t offset) const;
  bool misplaced_in(uint64_t from, uint64_t to) const;
  uint64_t find_later(uint64_t bad) const;
  uint64_t end_of_last_header() const;
};

bool decode_body(const Payload& body, Record& record) {
  switch (record.kind) {
    case RecordKind::entry:
      return false;  // handled by the caller
    case RecordKind::opening:
      if (body.size() != opening_body_bytes) return false;
      record.opening.sequence = load_le<uint32_t>(body.data());
      record.opening.offset = load_le<uint64_t>(body.data() + 8);
      return true;
    case RecordKind::reset:
      if (body.size() != reset_body_bytes) return false;
      record.reset_next = Index(load_le<uint64_t>(body.data()));
      return record.reset_next > Index(0);
  }
  return false;
}

// A record of this segment, wherever it belongs in it.
bool Scanner::good_header(uint64_t offset) const {
  if (offset > file.size() || file.size() - offset < record_header_bytes) return false;
  if (load_le<uint32_t>(at(offset) + 4) != sequence) return false;
  const auto length = load_le<uint32_t>(at(offset));
  if (length == 0 || record_bytes(length) > file.size() - offset) return false;
  const std::string_view body(at(offset) + record_header_bytes, length);
  return record_crc({at(offset), record_header_bytes}, body, seed) ==
         load_le<uint32_t>(at(offset) + 8);
}

// REQUIRES: good_header(offset)
bool Scanner::good_ciphertext(uint64_t offset) const {
  const std::string_view body(at(offset) + record_header_bytes, load_le<uint32_t>(at(offset)));
  return is_encrypted(offset) && body.size() > record_ciphertext_at &&
         load_le<uint32_t>(body.data()) == crc32c(body.substr(record_seal_at));
}

// The second copy of the wrapped key; empty: it is not there, or damaged.
std::string_view Scanner::key_in_opening() const {
  constexpr uint64_t offset = segment_header_bytes;
  constexpr uint64_t key_at = record_ciphertext_at + opening_body_bytes;
  if (!good_header(offset) || !claims(offset) || !good_ciphertext(offset)) return {};
  if (kind_at(offset) != RecordKind::opening) return {};
  if (load_le<uint32_t>(at(offset)) != key_at + wrapped_key_bytes) return {};
  return {at(offset) + record_header_bytes + key_at, wrapped_key_bytes};
}

// A wrong tag makes a record bad, as a wrong CRC does. So does plaintext in an encrypted segment:
// anyone could have put it there. REQUIRES: good_header(offset)
std::optional<Payload> Scanner::body_at(uint64_t offset) const {
  if (is_encrypted(offset) != bool{key}) return std::nullopt;
  if (!key) return file.slice(offset + record_header_bytes, load_le<uint32_t>(at(offset)));
  if (!good_ciphertext(offset)) return std::nullopt;
  return decrypt_record(file.view().substr(offset), key);
}

Soundness Scanner::read(uint64_t offset, Record& record) const {
  if (!good_header(offset) || !claims(offset)) return Soundness::bad;
  if (batch_start(offset) < segment_header_bytes || batch_start(offset) > offset) {
    return Soundness::bad;
  }
  const auto length = load_le<uint32_t>(at(offset));
  record.kind = kind_at(offset);
  record.offset = offset;
  record.end = behind_record(offset + record_bytes(length), flags_at(offset));
  if (record.kind > RecordKind::reset) return Soundness::unknown;
  const std::optional<Payload> body = body_at(offset);
  if (!body) return Soundness::bad;
  if (record.kind != RecordKind::entry) {
    return decode_body(*body, record) ? Soundness::good : Soundness::bad;
  }
  auto entry = Entry::from_bytes(*body);
  if (!entry) return entry.error().fault == Fault::invalid ? Soundness::unknown : Soundness::bad;
  if (entry->bytes.size() != body->size() || entry->index == Index(0)) return Soundness::bad;
  record.entry = *std::move(entry);
  return Soundness::good;
}

// A batch that belongs elsewhere in this segment stands there: a write went astray, and reported
// success.
bool Scanner::misplaced_in(uint64_t from, uint64_t to) const {
  const uint64_t end = std::min(to, used);
  for (uint64_t offset = batch_border(from); offset < end; offset += batch_alignment_bytes) {
    if (!good_header(offset) || claims(offset)) continue;
    COTERIE_COVERAGE_MARK("a write to the log went astray");
    return true;
  }
  return false;
}

// The first place behind `bad` where a good record of a later batch stands; 0 if there is none.
uint64_t Scanner::find_later(uint64_t bad) const {
  Record record;
  for (uint64_t offset = bad + 8; offset < used; offset += 8) {
    if (offset + record_header_bytes > file.size()) break;
    if (!claims(offset) || batch_start(offset) <= bad) continue;
    if (read(offset, record) != Soundness::bad) return offset;
  }
  return 0;
}

// In a reused file, this takes the place of the zeros. A torn write that has left no whole header can
// never count, so it need not be told from the older contents.
uint64_t Scanner::end_of_last_header() const {
  for (uint64_t end = used / 8 * 8; end > segment_header_bytes; end -= 8) {
    if (good_header(end - 8)) return end - 8 + record_header_bytes;
  }
  return segment_header_bytes;
}

// Fills in what the header says, and the key, which `scanner` refers to. If both copies of the key
// are damaged, no record is good and the segment is not whole: what it held is lost.
Result<void> read_segment_header(Scanner& scanner, const ReplicaId& replica, const Keyring* keys,
                                 SegmentScan& scan) {
  const uint32_t sequence = scan.sequence;
  std::string wrapped;
  if (auto header = decode_segment_header(scanner.file.view())) {
    if (header->replica != replica) {
      return fail(Fault::invalid, segment_name(sequence) +
                                      " belongs to another replica: restore the right file or "
                                      "start with an empty directory");
    }
    if (header->sequence != sequence) COTERIE_COVERAGE_MARK("segment under another's name");
    scan.header_good = header->sequence == sequence;
    scan.cluster = header->cluster;
    scan.whole = scan.header_good && scanner.file.size() == header->size_bytes;
    wrapped = std::move(header->wrapped_key);
    scan.secret = header->secret;
    scanner.seed = record_seed(sequence, replica, scan.secret);
  } else if (header.error().fault == Fault::invalid) {
    return std::unexpected(std::move(header).error());
  }
  for (const std::string_view copy : {std::string_view(wrapped), scanner.key_in_opening()}) {
    if (copy.empty()) continue;
    auto key = Keyring::unwrap(keys, copy, segment_identity(sequence, replica));
    if (key) {
      scan.key = *std::move(key);
      break;
    }
    if (key.error().fault == Fault::invalid) {
      return fail(Fault::invalid, segment_name(sequence) + ": " + key.error().message);
    }
    scan.header_good = scan.whole = false;
  }
  return {};
}

}  // namespace

Result<SegmentScan> scan_segment(const Payload& file, uint32_t sequence, const ReplicaId& replica,
                                 const Keyring* keys) {
  SegmentScan scan;
  scan.sequence = sequence;
  scan.file_bytes = file.size();
  Scanner scanner{file, sequence, record_seed(sequence, replica), used_bytes(file.view()),
                  scan.key};
  COTERIE_CHECK(read_segment_header(scanner, replica, keys, scan));
  const bool header_hit =
      scanner.misplaced_in(0, std::min<size_t>(file.size(), segment_header_bytes));
  scan.whole = scan.whole && !header_hit;
  if (scan.secret != 0 && scan.whole && !COTERIE_MUTANT("reused-segment-needs-zeros"))
    scanner.used = scanner.end_of_last_header();
  uint64_t offset = segment_header_bytes;
  uint64_t summed_bytes = 0;
  uint32_t prefix_crc = 0;
  while (true) {
    Record record;
    const Soundness soundness = scanner.read(offset, record);
    if (soundness == Soundness::unknown) {
      return fail(Fault::invalid, segment_name(sequence) +
                                      " holds a record that this version does not know: use the "
                                      "program that wrote it");
    }
    if (soundness == Soundness::good) {
      scan.has_wide_batch |= (scanner.flags_at(offset) & record_of_wide_batch) != 0;
      offset = scan.end = record.end;
      prefix_crc = crc32c(file.view().substr(summed_bytes, offset - summed_bytes), prefix_crc);
      summed_bytes = offset;
      record.prefix_crc = prefix_crc;
      scan.records.push_back(std::move(record));
      continue;
    }
    if (offset + 8 > file.size()) break;
    if (scanner.is_of_another(offset)) COTERIE_COVERAGE_MARK("record of another segment ignored");
    if (offset >= scanner.used) {
      // The next write must not touch a sector that holds records.
      if (scan.secret != 0 && offset != batch_border(offset)) scan.tail = SegmentTail::bad;
      if (header_hit) scan.tail = SegmentTail::lost;
      return scan;
    }
    const uint64_t later = COTERIE_MUTANT("damage-cut-as-torn") ? 0 : scanner.find_later(offset);
    if (later == 0) {
      const bool lost = !scan.whole || scanner.misplaced_in(offset, file.size());
      scan.tail = lost ? SegmentTail::lost : SegmentTail::bad;
      return scan;
    }
    COTERIE_COVERAGE_MARK("good records behind a bad one in a segment");
    offset = later;
  }
  // The records reach to the end of the file: it is full, or what followed is gone.
  scan.tail = scan.whole && offset == file.size() ? SegmentTail::zeros : SegmentTail::lost;
  return scan;
}

}  // namespace coterie::store
