// The bytes of the shared journal (docs/formats/journal.md): two copies of a header, and then a ring of
// batches. A batch is one synced write. Its records are copies of writes to the segments of several logs.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/base/result.h"
#include "coterie/server/log/segment_format.h"

namespace coterie::journal {

inline constexpr std::string_view journal_file = "shared.journal";
// An empty file, by which a start notices that the journal is missing.
inline constexpr std::string_view journal_marker_file = "shared.journal.used";
inline constexpr std::string_view unfinished_journal_file = "shared.journal.tmp";

inline constexpr uint64_t sector_bytes = world::physical_sector_bytes;
inline constexpr uint64_t ring_offset = 2 * sector_bytes;
inline constexpr uint64_t journal_bytes_max = 4u << 20;

// What one write has put into a file.
struct Patch {
  uint64_t offset = 0;
  Payload bytes;
  uint64_t zeros = 0;  // behind the bytes; at most sector_bytes

  uint64_t end() const { return offset + bytes.size() + zeros; }
};

// The parts of one write that applies all patches. REQUIRES: each patch begins where the one before ends
std::vector<Payload> parts_of(std::span<const Patch> patches);
// A piece of a file, which begins at `offset`, as it is with these patches.
Payload patched(Payload piece, uint64_t offset, std::span<const Patch> patches);

// A number that distinguishes a segment from all earlier ones with the same name or file.
uint32_t generation_of(const store::SegmentHeader& header);

struct Record {
  std::string_view file;  // lives as long as patch.bytes
  uint32_t generation = 0;
  Patch patch;
};

struct BatchHeader {
  uint64_t secret = 0;  // of the file, so that no client's value can pass for a batch
  uint64_t number = 0;
  uint64_t first_needed = 0;  // the records of earlier batches are durable in their segments
};

struct Batch {
  BatchHeader header;
  std::vector<Record> records;
};

class BatchEncoder {
 public:
  BatchEncoder();
  void add(std::string_view file, uint32_t generation, uint64_t offset,
           std::span<const Payload> parts);
  uint64_t size_bytes() const { return out_.size() + world::rest_of_sector(out_.size()); }
  Payload take(const BatchHeader& header);  // pads to whole sectors; call it only once

 private:
  PayloadBuilder out_{sector_bytes};
};

// The batch at the front of any bytes, if there is a good one.
std::optional<Batch> decode_batch(const Payload& bytes);

// Both copies of the header, which fill the file up to ring_offset.
Payload encode_journal_header(uint64_t secret, uint64_t file_bytes);

struct JournalScan {
  std::vector<Record> records;  // the records that are still needed, oldest first
  std::string damage;           // why records may be missing; empty: none is
};

// Accepts any bytes. Fault::invalid: the file has a format that this version does not know.
Result<JournalScan> scan_journal(const Payload& file);

}  // namespace coterie::journal
