// See line_table.h.
#include "coterie/data/mapreduce/line_table.h"

#include <algorithm>
#include <cstring>

#include <sys/mman.h>

#include "coterie/base/digest.h"

namespace coterie::map_reduce {

namespace {

constexpr size_t entry_unit = 8;  // places count in these
constexpr size_t table_slots_min = 256;

constexpr size_t in_units(size_t bytes) { return (bytes + entry_unit - 1) / entry_unit; }

// Eight bytes of the line from `depth` on, as a number that sorts like compare_lines(). The tab that ends
// the key must sort first, so it changes places with the bytes below it.
uint64_t sort_prefix(const Line& line, size_t depth) {
  uint64_t prefix = 0;
  for (size_t at = depth; at < depth + 8; ++at) {
    unsigned byte = 0;
    if (at < line.text.size() && at != line.key_size) {
      byte = static_cast<unsigned char>(line.text[at]);
      if (at < line.key_size && byte < '\t') ++byte;
    }
    prefix = prefix << 8 | byte;
  }
  return prefix;
}

}  // namespace

// The line's bytes follow it.
struct LineTable::Entry {
  uint64_t count;
  uint32_t size, key_size;

  const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
  Line line() const { return {{bytes(), size}, key_size}; }
  uint32_t units() const { return static_cast<uint32_t>(in_units(sizeof(Entry) + size)); }
};

struct LineTable::Slot {
  uint32_t tag;  // the upper half of the hash, made odd; 0: the slot is free
  uint32_t place;

  static uint32_t tag_of(uint64_t hash) { return static_cast<uint32_t>(hash >> 32) | 1; }
};

// At most half of the slots are in use, so these fit into their memory.
struct LineTable::SortItem {
  uint64_t prefix;
  uint32_t partition, place;
};

LineTable::LineTable(uint64_t memory_bytes, uint64_t line_bytes_max)
    : mapped_bytes_(entry_unit *
                    in_units(std::max<size_t>(memory_bytes, sizeof(Entry) + line_bytes_max +
                                                                table_slots_min * sizeof(Slot)))),
      memory_bytes_(memory_bytes) {
  void* memory = ::mmap(nullptr, mapped_bytes_, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (memory == MAP_FAILED) return;
  memory_ = static_cast<char*>(memory);
  // Lookups and the sort jump around, so large pages save much. Their two ends may round up.
  if (memory_bytes >= 32u << 20) ::madvise(memory, mapped_bytes_, MADV_HUGEPAGE);
  resize(table_slots_min);
}

LineTable::~LineTable() {
  if (memory_ != nullptr) ::munmap(memory_, mapped_bytes_);
}

LineTable::Entry& LineTable::entry_at(uint32_t place) const {
  return *reinterpret_cast<Entry*>(memory_ + place * entry_unit);
}

void LineTable::link(uint32_t place, uint64_t hash) {
  size_t at = hash & (slot_count_ - 1);
  while (slots_[at].tag != 0) at = (at + 1) & (slot_count_ - 1);
  slots_[at] = {Slot::tag_of(hash), place};
}

// The slots are made anew from the entries, so the old and the new ones never need memory together.
void LineTable::resize(size_t slots) {
  slot_count_ = slots;
  slots_ = reinterpret_cast<Slot*>(memory_ + mapped_bytes_) - slots;
  std::memset(slots_, 0, slots * sizeof(Slot));
  for (uint32_t place = 0; place * entry_unit < used_; place += entry_at(place).units())
    link(place, hash_of(entry_at(place).line().text));
}

bool LineTable::insert(std::string_view line, uint64_t hash) {
  const size_t bytes = in_units(sizeof(Entry) + line.size()) * entry_unit;
  const size_t slots = 2 * (entries_ + 1) > slot_count_ ? 2 * slot_count_ : slot_count_;
  if (entries_ > 0 && used_ + bytes + slots * sizeof(Slot) > memory_bytes_) return false;
  if (slots != slot_count_) resize(slots);
  const auto place = static_cast<uint32_t>(used_ / entry_unit);
  entry_at(place) = {1, static_cast<uint32_t>(line.size()),
                     static_cast<uint32_t>(Line::of(line).key_size)};
  line.copy(memory_ + used_ + sizeof(Entry), line.size());
  link(place, hash);
  used_ += bytes;
  ++entries_;
  return true;
}

size_t LineTable::add(std::span<const std::string_view> lines) {
  constexpr size_t batch_max = 32;
  for (size_t first = 0; first < lines.size(); first += batch_max) {
    // In batches, so that the cache misses of their slots and entries overlap.
    const size_t batch = std::min(batch_max, lines.size() - first);
    uint64_t hashes[batch_max];
    for (size_t i = 0; i < batch; ++i) {
      hashes[i] = hash_of(lines[first + i]);
      __builtin_prefetch(&slots_[hashes[i] & (slot_count_ - 1)]);
    }
    for (size_t i = 0; i < batch; ++i)
      __builtin_prefetch(&entry_at(slots_[hashes[i] & (slot_count_ - 1)].place));
    for (size_t i = 0; i < batch; ++i) {
      const std::string_view line = lines[first + i];
      const uint32_t tag = Slot::tag_of(hashes[i]);
      size_t at = hashes[i] & (slot_count_ - 1);
      while (slots_[at].tag != 0 &&
             (slots_[at].tag != tag || entry_at(slots_[at].place).line().text != line))
        at = (at + 1) & (slot_count_ - 1);
      if (slots_[at].tag != 0) {
        ++entry_at(slots_[at].place).count;
      } else if (!insert(line, hashes[i])) {
        return first + i;
      }
    }
  }
  return lines.size();
}

// Sorts by eight bytes at a time, which lie beside each other. Whole lines are compared only in the few
// groups that this does not separate. REQUIRES: the items have their prefixes at `depth`
void LineTable::sort(std::span<SortItem> items, size_t depth, Activity& activity) const {
  constexpr size_t group_small = 8, depth_max = 128;
  std::sort(items.begin(), items.end(), [](const SortItem& a, const SortItem& b) {
    return a.partition != b.partition ? a.partition < b.partition : a.prefix < b.prefix;
  });
  if (items.size() > 1'000) ++activity;
  for (size_t begin = 0, end = 0; begin < items.size(); begin = end) {
    while (end < items.size() && items[end].prefix == items[begin].prefix &&
           items[end].partition == items[begin].partition)
      ++end;
    const std::span<SortItem> group = items.subspan(begin, end - begin);
    if (group.size() > group_small && depth < depth_max) {
      for (SortItem& item : group)
        item.prefix = sort_prefix(entry_at(item.place).line(), depth + 8);
      sort(group, depth + 8, activity);
    } else if (group.size() > 1) {
      std::sort(group.begin(), group.end(), [this](const SortItem& a, const SortItem& b) {
        return compare_lines(entry_at(a.place).line(), entry_at(b.place).line()) < 0;
      });
    }
  }
}

Result<void> LineTable::write(RunWriter& writer, uint32_t partitions, Activity& activity) {
  constexpr size_t look_ahead = 8;
  const std::span<SortItem> items(reinterpret_cast<SortItem*>(slots_), entries_);
  uint32_t place = 0;
  for (SortItem& item : items) {
    const Line line = entry_at(place).line();
    item = {sort_prefix(line, 0), partition_of(line.key(), partitions), place};
    place += entry_at(place).units();
  }
  sort(items, 0, activity);
  for (size_t i = 0; i < items.size(); ++i) {
    if (i + look_ahead < items.size()) __builtin_prefetch(&entry_at(items[i + look_ahead].place));
    const Entry& entry = entry_at(items[i].place);
    COTERIE_CHECK(writer.add(items[i].partition, entry.line().text, entry.count));
  }
  used_ = entries_ = 0;
  resize(table_slots_min);
  return {};
}

}  // namespace coterie::map_reduce
