// See stream_entries.h.
#include "coterie/server/state/values/stream_entries.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

namespace {

uint64_t bytes_of(StreamFields fields) {
  uint64_t bytes = 0;
  for (const std::string_view word : fields) bytes += word.size();
  return bytes;
}

bool has_room(const StreamBlock& block, StreamFields fields, const StreamBlockSize& full) {
  const uint64_t bytes =
      std::min(full.bytes == 0 ? UINT64_MAX : full.bytes, StreamBlockSize::bytes_max);
  return block.redis_bytes + bytes_of(fields) < bytes &&
         (full.entries == 0 || block.added < full.entries);
}

}  // namespace

uint64_t StreamEntries::BlockTraits::digest(const StreamBlock& block) {
  if (block.packed.is_stored()) return block.packed.stored().digest;
  Digest digest;
  block.base.add_to(digest);
  block.last_added.add_to(digest);
  digest.add(uint64_t{block.added} << 32 | block.redis_bytes);
  digest.add(block.packed.view());
  return digest.value();
}

uint64_t StreamEntries::block_of(StreamId id) const {
  const auto next = id.next();
  return std::max<uint64_t>(next ? blocks_.rank_of(*next) : blocks_.size(), 1) - 1;
}

std::optional<StreamEntry> StreamEntries::first(const StreamRange& range) const {
  std::optional<StreamEntry> found;
  visit(range, StreamOrder::rising, [&](const StreamEntry& entry) { return found = entry, false; });
  return found;
}

std::optional<StreamEntry> StreamEntries::last() const {
  std::optional<StreamEntry> found;
  visit({}, StreamOrder::falling, [&](const StreamEntry& entry) { return found = entry, false; });
  return found;
}

uint64_t StreamEntries::count(const StreamRange& range, uint64_t most) const {
  uint64_t found = 0;
  blocks_.visit(block_of(range.first), [&](const StreamBlock& block) {
    found += block.count(range);
    return found < most && block.base < range.last;
  });
  return std::min(found, most);
}

void StreamEntries::visit(const StreamRange& range, StreamOrder order,
                          const std::function<bool(const StreamEntry&)>& visit) const {
  if (blocks_.empty()) return;
  if (order == StreamOrder::rising) {
    return blocks_.visit(block_of(range.first), [&](const StreamBlock& block) {
      if (block.base > range.last) return false;
      if (block.last_added < range.first) return true;
      StreamBlockReader reader(block);
      for (StreamEntry entry; reader.next(entry);) {
        if (entry.id > range.last || (entry.id >= range.first && !visit(entry))) return false;
      }
      return true;
    });
  }
  std::vector<StreamEntry> entries;  // a block can only be read from its start
  for (uint64_t rank = block_of(range.last) + 1; rank-- > 0;) {
    const StreamBlock& block = *blocks_.at(rank);
    entries.reserve(block.entries);
    StreamBlockReader reader(block);
    for (StreamEntry entry; reader.next(entry) && entry.id <= range.last;) entries.push_back(entry);
    for (; !entries.empty(); entries.pop_back()) {
      if (entries.back().id < range.first || !visit(entries.back())) return;
    }
  }
}

bool StreamEntries::fits(StreamFields fields) { return bytes_of(fields) <= entry_bytes_max; }

void StreamEntries::append(StreamId id, StreamFields fields, const StreamBlockSize& full) {
  if (!blocks_.empty()) {
    StreamBlock& last = *blocks_.at_for_write(blocks_.size() - 1);
    if (has_room(last, fields, full)) {
      count_out(last.packed);
      last.append(id, fields);
      count_in(last.packed);
      ++size_;
      return;
    }
  }
  StreamBlock block;
  block.append(id, fields);
  add_block(std::move(block));
}

bool StreamEntries::erase(StreamId id, bool erases_names) {
  return !blocks_.empty() && erase_in_block(block_of(id), {id, id}, 1, erases_names) > 0;
}

uint64_t StreamEntries::trim(const StreamTrim& trim) {
  const auto last = trim.below ? trim.below->previous() : StreamId::highest();
  const uint64_t size_before = size_;
  while (last && size_ > trim.length) {
    const StreamBlock& oldest = *blocks_.at(0);
    if (size_before - size_ + oldest.entries > trim.most) break;
    if (oldest.entries <= size_ - trim.length && oldest.last_added <= *last) {
      erase_block(0);
    } else if (trim.approximate ||
               erase_in_block(0, {{}, *last}, size_ - trim.length, trim.erases_names) == 0) {
      break;
    }
  }
  return size_before - size_;
}

void StreamEntries::count_in(const BlockBytes& packed) {
  const uint64_t saved = packed.storable_bytes();
  packed_bytes_ += packed.size();
  slab_bytes_ += estimate::slab_bytes(packed.size());
  storable_bytes_ += saved;
  if (!packed.is_stored()) unstored_bytes_ += saved;
}

void StreamEntries::count_out(const BlockBytes& packed) {
  const uint64_t saved = packed.storable_bytes();
  packed_bytes_ -= packed.size();
  slab_bytes_ -= estimate::slab_bytes(packed.size());
  storable_bytes_ -= saved;
  if (!packed.is_stored()) unstored_bytes_ -= saved;
}

void StreamEntries::change_form(uint64_t rank, BlockBytes packed) {
  BlockBytes& own = blocks_.at_for_write(rank)->packed;
  count_out(own);
  own = std::move(packed);
  count_in(own);
}

void StreamEntries::count_change(StoredValues& values, uint64_t bytes) {
  values.changing_bytes += bytes;
  if (values.changing_bytes <= values.limits.changing_bytes_max) return;
  const uint64_t kept_bytes =
      unstored_bytes_ - std::min(unstored_bytes_, std::exchange(values.changing_bytes, 0));
  for (uint64_t rank = 0; unstored_bytes_ > kept_bytes; ++rank) {
    blocks_.visit(rank, [&](const StreamBlock& block) {
      if (!block.packed.is_stored() && block.packed.storable_bytes() > 0) return false;
      return ++rank, true;
    });
    StoredRef stored = values.store(*blocks_.at(rank));
    if (!stored) return;
    change_form(rank, BlockBytes(std::move(stored)));
    values.make_room_for(0);
  }
}

void StreamEntries::add_block(StreamBlock block) {
  size_ += block.entries;
  count_in(block.packed);
  blocks_.insert(std::move(block));
}

void StreamEntries::erase_block(uint64_t rank) {
  const StreamBlock gone = blocks_.erase_at(rank);
  size_ -= gone.entries;
  count_out(gone.packed);
}

uint64_t StreamEntries::erase_in_block(uint64_t rank, const StreamRange& range, uint64_t most,
                                       bool erases_names) {
  if (const BlockBytes& packed = blocks_.at(rank)->packed; packed.is_stored())
    count_change(*packed.stored().table, packed.storable_bytes());
  StreamBlock& block = *blocks_.at_for_write(rank);
  count_out(block.packed);
  const uint64_t erased = block.erase(range, most);
  if (erases_names && erased > 0 && block.entries > 0) block.erase_unused_names();
  count_in(block.packed);
  size_ -= erased;
  if (block.entries == 0) erase_block(rank);
  return erased;
}

uint64_t StreamEntries::content_bytes() const {
  constexpr uint64_t block_allowance = 80;
  return packed_bytes_ + blocks_.size() * block_allowance;
}

uint64_t StreamEntries::heap_bytes() const {
  constexpr estimate::Tree nodes{72, 63};
  return slab_bytes_ + nodes.bytes(blocks_.size());
}

// Stored blocks cannot be read yet. Their names vouch for them.
bool StreamEntries::restore(StreamBlock block) {
  if (block.packed.is_stored() ? block.entries == 0 : !block.is_well_formed()) return false;
  if (!blocks_.empty()) {
    const StreamBlock& last = *blocks_.at(blocks_.size() - 1);
    if (last.base >= block.base || (!last.packed.is_stored() && last.count({block.base}) > 0))
      return false;
  }
  add_block(std::move(block));
  return true;
}

bool StreamEntries::put_block(StreamBlock block) {
  if (!block.is_well_formed()) return false;
  remove_block(block.base);
  add_block(std::move(block));
  return true;
}

bool StreamEntries::remove_block(StreamId base) {
  if (blocks_.find(base) == nullptr) return false;
  erase_block(blocks_.rank_of(base));
  return true;
}

bool StreamEntries::defragment(Mover& mover) {
  return blocks_.defragment(mover, [&](StreamBlock& block) { block.packed.defragment(mover); });
}

}  // namespace coterie::state
