// What may befall a copy of a lone state, while the state itself goes on unharmed.
#pragma once

#include <cstdint>

#include "coterie/base/random.h"
#include "coterie/server/state/salvage.h"
#include "coterie/tools/trial/lone/lone_log.h"
#include "coterie/tools/trial/lone/memory_disk.h"

namespace coterie::trial::lone {

// Some stored values are lost, and the later entries are replayed without them (server/state/salvage.h). As long as
// no doubt is raised, each key must be right or lost.
class SalvagedCopy {
 public:
  // REQUIRES: `unharmed` has no stored values
  SalvagedCopy(const state::State& unharmed, Random& random);

  bool is_in_doubt() const { return is_in_doubt_; }
  // `unharmed` has applied the entry. REQUIRES: !is_in_doubt()
  Wrong apply(const Entry& entry, const state::State& unharmed);

 private:
  MemoryDisk disk_{state::storable::block_bytes};
  state::Salvage salvage_;
  state::State state_;
  bool is_in_doubt_ = false;
};

// Log time is set back in a copy (server/state/time_reset.h). Nothing may expire sooner in real time, and nothing
// may have happened in the future.
Wrong wrong_time_reset(const state::State& before, int64_t back_ms);

}  // namespace coterie::trial::lone
