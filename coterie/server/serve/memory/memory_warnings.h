// Tells the log when the data come near the limit at which writes are refused, reach it, and leave
// it again. Each is said once, however long it lasts.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

class MemoryWarnings {
 public:
  // The line to be logged now; empty: there is none.
  std::string observe(const state::State& state);

 private:
  state::MemoryLevel told_ = state::MemoryLevel::ok;
  uint64_t told_maxmemory_ = 0;  // the last one that was found above the ceiling
};

}  // namespace coterie::server
