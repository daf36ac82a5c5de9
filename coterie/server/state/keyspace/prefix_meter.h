// Measures the memory of the keys that begin with certain prefixes, for quotas (quotas.h). The
// Keyspace tells it of every change in the size of a key. Each prefix has a counter for each
// database, so SWAPDB and FLUSHDB stay cheap.
//
// The keys that are older than a prefix are counted by a pass over all keys in their order, a step
// in each entry. A change of a key is counted only if the pass has gone by that key. A counter is
// therefore a function of the keys and of the pass's position, and snapshots need not hold it
// (docs/decisions/0048-limits-and-quotas.md).
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/values/footprint.h"

namespace coterie::state {

class PrefixMeter {
 public:
  // The values are format.
  enum class Phase : uint8_t { counted, counting, waiting };  // the last: for the next pass
  struct Prefix {
    std::string text;
    Phase phase = Phase::waiting;
  };
  struct Pass {
    // A slot times 2^32, plus the upper half of a hash. The keys below it have been counted.
    uint64_t position = 0;
    uint32_t step_keys = 0;  // about so many keys are looked at in one entry
  };
  static constexpr uint64_t end_position = uint64_t{slots} << 32;

  // A prefix that `before` has keeps its counters; the others begin at zero. If no pass is under
  // way, one begins for the prefixes that wait. REQUIRES: the prefixes are sorted and distinct
  PrefixMeter(std::vector<Prefix> prefixes, Pass pass, const PrefixMeter* before = nullptr);

  // Calls visit(number) for each prefix of the key. Takes a binary search and a step for each prefix
  // of the one that it finds.
  template <class Visit>
  void each_prefix_of(std::string_view key, Visit&& visit) const {
    for (size_t i = last_up_to(key); i != none; i = table_->parents[i]) {
      if (key.starts_with(prefix(i).text)) visit(i);
    }
  }
  static constexpr size_t none = SIZE_MAX;
  size_t find(std::string_view text) const;  // its number, or `none`
  const Prefix& prefix(size_t number) const { return table_->prefixes[number]; }
  Footprint bytes(size_t number, uint8_t db) const {
    return bytes_[db].empty() ? Footprint() : bytes_[db][number];
  }

  void change(uint8_t db, uint16_t slot, std::string_view key, Footprint growth);
  void swap(uint8_t db, uint8_t other);
  void flush(uint8_t db) { bytes_[db].clear(); }

  bool counting() const { return counting_; }
  const Pass& pass() const { return pass_; }
  void count(uint8_t db, std::string_view key, Footprint bytes);  // the pass has come to this key
  void advance_to(uint64_t position);

  void add_to(Digest& digest) const;

 private:
  struct Table {
    std::vector<Prefix> prefixes;
    std::vector<size_t> parents;  // of each, the longest other one that it begins with
  };
  void set_prefixes(std::vector<Prefix> prefixes);
  size_t last_up_to(std::string_view key) const;
  Footprint& counter(size_t number, uint8_t db);

  std::shared_ptr<const Table> table_;
  std::array<std::vector<Footprint>, databases> bytes_;  // by prefix; empty: all are zero
  Pass pass_;
  bool counting_ = false;
};

}  // namespace coterie::state
