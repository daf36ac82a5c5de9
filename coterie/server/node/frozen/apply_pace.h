// A frozen copy keeps the old version of every key that changes before it has been read. So while memory
// is short, a replica applies entries only in step with the reading of its copies
// (docs/decisions/0026-snapshots-in-proportion.md). This changes when an entry is applied, never what it does.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/node/messages/memory_pressure.h"

namespace coterie::node {

class ApplyPace {
 public:
  // At high pressure: what a copy earns by being read, and what it earns anyway.
  static constexpr uint64_t copy_bytes_per_log_byte = 8;
  static constexpr int64_t least_bytes_a_millisecond = 2'000;
  // At critical pressure entries wait for the copies, but one passes after each such time.
  static constexpr Duration longest_wait = seconds(1);

  // Stands for one frozen copy, for as long as it is held.
  class Copy {
   public:
    void advance(uint64_t read_bytes) {
      credit_bytes_ += static_cast<int64_t>(read_bytes / copy_bytes_per_log_byte);
    }

   private:
    friend class ApplyPace;
    int64_t credit_bytes_ = 0;
  };
  using Handle = std::shared_ptr<Copy>;
  Handle add_copy();
  bool has_copies() const;

  // In each turn, before applying.
  void observe(MemoryPressure pressure, Instant now);
  bool allows_entry() const;
  void applied(uint64_t entry_bytes);

 private:
  std::vector<std::weak_ptr<Copy>> copies_;
  MemoryPressure pressure_ = MemoryPressure::none;
  Instant now_{0};
  Instant waiting_since_{0};
};

}  // namespace coterie::node
