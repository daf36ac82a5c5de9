// A block holds neighbouring entries of a stream, packed into one byte string: ids as differences
// from the block's base, integers in binary, and the field names of the first entry once for all
// entries that have the same. Snapshots hold these very bytes (docs/formats/stream.md).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/block_bytes.h"
#include "coterie/server/state/values/stream_id.h"

namespace coterie::state {

// Field, value, field, value ...: one pair at least.
using StreamFields = std::span<const std::string_view>;

// Reads what is packed. It never looks beyond its bytes: the first failure is latched.
class PackedReader {
 public:
  explicit PackedReader(std::string_view bytes) : rest_(bytes) {}

  uint64_t number();
  std::string_view bytes(uint64_t count);
  std::string_view text();  // valid until the next call
  std::string_view rest() const { return rest_; }
  bool ok() const { return ok_; }

 private:
  std::string_view rest_;
  std::optional<IntegerText> integer_;
  bool ok_ = true;
};

// An entry, looked at in place: valid until its stream is changed. Once its reader is gone, that of a stored
// block lasts only as StoredValue::content() says: keep ids, not entries.
struct StreamEntry {
  StreamId id;
  std::string_view names;   // packed: their number, then each
  std::string_view values;  // packed

  uint64_t pairs() const { return PackedReader(names).number(); }
  // Calls visit(std::string_view field, std::string_view value) for each pair, in order.
  template <class Visit>
  void visit(Visit&& visit) const {
    PackedReader name(names), value(values);
    for (uint64_t left = name.number(); left > 0; --left) visit(name.text(), value.text());
  }
};

struct StreamBlock {
  StreamId base;        // of the first entry that was added
  StreamId last_added;  // no entry is above it
  BlockBytes packed;
  uint32_t entries = 0;
  // Of all that was ever added: how many entries, and the bytes that Redis would take for them. A
  // block is full when a node of Redis is, so approximate trimming removes the same entries.
  uint32_t added = 0;
  uint32_t redis_bytes = 0;

  // REQUIRES: the id is above those of all entries
  void append(StreamId id, StreamFields fields);
  // Removes the first `most` entries of the range. Returns how many there were.
  uint32_t erase(const StreamRange& range, uint64_t most);
  void erase_unused_names();  // those of the first entry, once no entry has them
  uint32_t count(const StreamRange& range) const;
  // For bytes from outside: they are `entries` entries, one at least, with rising ids in bounds.
  bool is_well_formed() const;
};

// The entries of a block, from the first on.
class StreamBlockReader {
 public:
  explicit StreamBlockReader(const StreamBlock& block);

  bool next(StreamEntry& entry);  // false: there is no more
  const PackedReader& input() const { return in_; }

 private:
  ValuePin pin_;
  PackedReader in_;
  StreamId base_;
  std::string_view shared_names_;
};

}  // namespace coterie::state
