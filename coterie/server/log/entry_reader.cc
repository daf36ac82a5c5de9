// See entry_reader.h.
#include "coterie/server/log/entry_reader.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"

namespace coterie::store {

EntryReader::EntryReader(const EntryRun& run, Index first, const std::vector<LiveSegment>& live,
                         const ReplicaId& replica)
    : run_(run), first_(first) {
  const auto segment = std::ranges::find(live, run.sequence, &LiveSegment::sequence);
  COTERIE_ASSERT(segment != live.end());
  seed_ = record_seed(run.sequence, replica, segment->secret);
  key_ = segment->key;
  run_.end = std::min(run_.end, segment->size_bytes);  // a file may have lost its last padding
}

Result<std::vector<Entry>> EntryReader::entries_in(const Result<Payload>& piece) const {
  std::vector<Entry> entries;
  uint64_t offset = run_.offset;
  for (Index index = run_.first; piece && index < run_.next(); index = index.next()) {
    Result<Entry> entry = entry_at(*piece, offset);
    if (!entry || entry->index != index) break;
    if (index >= first_) entries.push_back(*std::move(entry));
  }
  if (!entries.empty()) return entries;
  return fail(Fault::io, fmt::format("entry {} cannot be read back from {}: {}", first_, file(),
                                     piece ? "the file is damaged" : piece.error().message));
}

// Moves `offset` on to the next record.
Result<Entry> EntryReader::entry_at(const Payload& piece, uint64_t& offset) const {
  const auto bad = [] { return fail(Fault::corrupt, "bad record"); };
  if (offset - run_.offset + record_header_bytes > piece.size()) return bad();
  const std::string_view record = piece.view().substr(static_cast<size_t>(offset - run_.offset));
  const auto length = load_le<uint32_t>(record.data());
  if (record_bytes(length) > record.size() || load_le<uint32_t>(record.data() + 16) != offset)
    return bad();
  const std::string_view stored = record.substr(record_header_bytes, length);
  const int kind = static_cast<int>(RecordKind::entry) | (key_ ? record_encrypted : 0);
  if (record_crc(record, stored, seed_) != load_le<uint32_t>(record.data() + 8) ||
      load_le<uint16_t>(record.data() + 12) != kind)
    return bad();
  offset = behind_record(offset + record_bytes(length), load_le<uint16_t>(record.data() + 14));
  return Entry::from_bytes(key_ ? decrypt_record(record, key_).value_or(Payload())
                                : piece.slice_of(stored));
}

Result<std::vector<Entry>> load_entries(const AssembledLog& log, Index first,
                                        const ReplicaId& replica, const FileLoader& load) {
  std::vector<Entry> all;
  while (const auto run = log.places.find(first + all.size(), log.next, 0)) {
    const EntryReader reader(*run, first + all.size(), log.live, replica);
    COTERIE_TRY(entries,
                reader.entries_in(load(reader.file(), reader.offset(), reader.size_bytes())));
    std::ranges::move(entries, std::back_inserter(all));
  }
  return all;
}

}  // namespace coterie::store
