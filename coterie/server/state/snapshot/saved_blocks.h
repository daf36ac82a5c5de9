// Without tiering, a snapshot cuts each large value into frames of a few KiB, its *blocks*, and remembers their
// names. The next increment refers to the blocks that are still the same, instead of writing them again
// (docs/decisions/0092-increments.md). block_merger.h is the reverse.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

// The blocks of one value, in the order in which a loader gets them.
struct ValueBlocks {
  std::vector<ValueName> names;
  boost::unordered_flat_map<uint64_t, uint32_t> first_named;  // by ValueName::low
  uint64_t bytes = 0;
  Footprint footprint;    // of its record
  double kept_share = 1;  // of its bytes, how much the snapshot before had too
};

// Those of all large values of a snapshot and its bases. Copies share them.
struct SavedBlocks {
  using Key = std::pair<uint8_t, std::string>;

  // About how many of the `key_bytes` of that snapshot are still current. `keys` have these changes.
  struct Forecast {
    uint64_t unchanged_bytes = 0;  // of the keys that an increment leaves out
    uint64_t kept_bytes = 0;       // of the blocks that it refers to
  };
  Forecast forecast(uint64_t key_bytes, const Keyspace& keys, const ChangedKeys& changes) const;

  uint64_t block_bytes = storable::block_bytes;  // only tests choose less
  std::map<Key, std::shared_ptr<const ValueBlocks>> values = {};
};

class BlockWriter {
 public:
  explicit BlockWriter(SavedBlocks older) : older_(std::move(older)), saved_{older_.block_bytes} {}

  // The snapshot is an increment on the one that has the older blocks.
  void keep_to(const PlaceRanges& changed);
  bool is_for(const Value& value) const;
  // Returns whether blocks of the base may follow. REQUIRES: is_for(record.value)
  bool begin(uint8_t db, const Record& record);
  // Adds a frame of elements to `out`, or else, sooner or later, a reference to it. True: it was added,
  // and its `tail` must follow.
  bool put(std::string_view frame, std::string_view tail, bool is_last, PayloadBuilder& out);

  uint64_t block_bytes() const { return saved_.block_bytes; }
  uint64_t kept_bytes() const { return kept_bytes_; }  // that references stand for
  SavedBlocks take() { return std::move(saved_); }

 private:
  std::optional<uint32_t> find_in_base(const ValueName& name) const;
  void put_references(PayloadBuilder& out);

  SavedBlocks older_, saved_;
  bool is_increment_ = false;
  uint64_t kept_bytes_ = 0;

  // Of the value that is being written.
  std::shared_ptr<const ValueBlocks> base_;  // null: it is new
  std::shared_ptr<ValueBlocks> own_;
  uint64_t same_bytes_ = 0;
  uint32_t run_first_ = 0, run_end_ = 0;  // blocks of the base whose reference is not written yet
};

}  // namespace coterie::state
