// The entries of a stream in the order of their ids: blocks (stream_block.h) in a counted tree. A
// copy shares everything; a change copies one block and the path to it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/values/stream_block.h"

namespace coterie::state {

// When a block is full: the settings stream-node-max-entries and stream-node-max-bytes.
struct StreamBlockSize {
  // Whatever the settings say, for every search reads a block and every removal copies one.
  static constexpr uint64_t bytes_max = 64 * 1024;
  uint64_t entries = 100;  // 0: any number
  uint64_t bytes = 4096;   // 0: bytes_max
};

// Which of the oldest entries are removed.
struct StreamTrim {
  uint64_t length = 0;            // as many are left at least
  std::optional<StreamId> below;  // only entries below this id
  bool approximate = false;       // only whole blocks,
  uint64_t most = UINT64_MAX;     // and of those no more entries than this
  bool erases_names = false;      // see StreamBlock::erase_unused_names()
};

enum class StreamOrder : uint8_t { rising, falling };

class StreamEntries {
 public:
  static constexpr uint64_t entry_bytes_max = uint64_t{256} << 20;  // of its fields and values

  struct BlockTraits : OrderedByStreamId {
    using Element = StreamBlock;
    static StreamId probe(const StreamBlock& block) { return block.base; }
    static uint64_t digest(const StreamBlock& block);
  };

  uint64_t size() const { return size_; }
  std::optional<StreamEntry> first(const StreamRange& range = {}) const;
  std::optional<StreamEntry> last() const;
  std::optional<StreamEntry> find(StreamId id) const { return first({id, id}); }
  // How many the range has, up to `most`. It reads only the blocks at the range's ends.
  uint64_t count(const StreamRange& range, uint64_t most) const;
  // Calls `visit` for the entries of the range until it returns false.
  void visit(const StreamRange& range, StreamOrder order,
             const std::function<bool(const StreamEntry&)>& visit) const;

  // False: it is larger than entry_bytes_max.
  static bool fits(StreamFields fields);
  // REQUIRES: it fits, and the id is above 0-0 and those of all entries
  void append(StreamId id, StreamFields fields, const StreamBlockSize& full = {});
  bool erase(StreamId id, bool erases_names = false);
  uint64_t trim(const StreamTrim& trim);  // how many were removed

  uint64_t content_bytes() const;
  uint64_t heap_bytes() const;
  uint64_t storable_bytes() const { return storable_bytes_; }  // both as in Footprint
  uint64_t unstored_bytes() const { return unstored_bytes_; }
  const CowTree<BlockTraits>& blocks() const { return blocks_; }
  // The rank of the only block that can hold the id; 0 if none can.
  uint64_t block_of(StreamId id) const;
  void change_form(uint64_t rank, BlockBytes packed);  // REQUIRES: the bytes are the same
  // For a command that changes or adds any number of blocks. When their bytes exceed the limit of `values`,
  // as many are stored.
  void count_change(StoredValues& values, uint64_t bytes);
  // Appends a block of a snapshot. False: it is malformed, or not behind all entries.
  bool restore(StreamBlock block);
  // For making the blocks equal to those of another stream; in between they may overlap.
  bool put_block(StreamBlock block);  // replaces the one with its base. False: it is malformed
  bool remove_block(StreamId base);   // false: there is none

  bool defragment(Mover& mover);

 private:
  void count_in(const BlockBytes& packed);
  void count_out(const BlockBytes& packed);
  void add_block(StreamBlock block);
  void erase_block(uint64_t rank);
  uint64_t erase_in_block(uint64_t rank, const StreamRange& range, uint64_t most,
                          bool erases_names);

  CowTree<BlockTraits> blocks_;  // none is empty
  uint64_t size_ = 0;
  uint64_t packed_bytes_ = 0, slab_bytes_ = 0, storable_bytes_ = 0, unstored_bytes_ = 0;
};

}  // namespace coterie::state
