// Counts equal lines in a hash table of bounded size, and writes them as a run. Mappers repeat their lines
// often, so there is usually far less to sort than they have printed.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/data/mapreduce/run_file.h"

namespace coterie::map_reduce {

class LineTable {
 public:
  // It uses at most `memory_bytes`, unless a single line is longer.
  // REQUIRES: memory_bytes <= 16 GiB, and line_bytes_max <= 1 GiB
  LineTable(uint64_t memory_bytes, uint64_t line_bytes_max);
  ~LineTable();
  LineTable(const LineTable&) = delete;
  LineTable& operator=(const LineTable&) = delete;

  // False: the system has refused the memory, and nothing else may be called.
  bool is_usable() const { return memory_ != nullptr; }
  // Adds lines from the front until it is full, and returns their number. An empty table takes at least one.
  // REQUIRES: none is longer than line_bytes_max
  size_t add(std::span<const std::string_view> lines);
  // Sorts the lines into their partitions, adds them to `writer`, and becomes empty.
  Result<void> write(RunWriter& writer, uint32_t partitions, Activity& activity);

 private:
  struct Entry;
  struct Slot;
  struct SortItem;

  Entry& entry_at(uint32_t place) const;
  bool insert(std::string_view line, uint64_t hash);
  void link(uint32_t place, uint64_t hash);
  void resize(size_t slots);
  void sort(std::span<SortItem> items, size_t depth, Activity& activity) const;

  // Entries grow from the front of one mapping, and the slots from its end.
  char* memory_ = nullptr;
  size_t mapped_bytes_;
  size_t memory_bytes_;
  size_t used_ = 0;  // by entries
  size_t entries_ = 0;
  Slot* slots_ = nullptr;
  size_t slot_count_ = 0;  // a power of two
};

}  // namespace coterie::map_reduce
