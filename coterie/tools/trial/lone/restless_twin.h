// A second state that gets the same entries, while a node does everything to it that must not show. Its values go to
// the disk in tiny blocks, or it is saved in increments. It is defragmented, replaced by its snapshots, and answers
// long reads in slices while entries go on.
//
// With stored values, it also judges two forecasts: a request reads only the values that were fetched for it, and
// the budget for rewrites counts the stored values that it changes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/state/defragmenter.h"
#include "coterie/server/state/long_read.h"
#include "coterie/server/state/snapshot/saved_blocks.h"
#include "coterie/tools/trial/lone/lone_log.h"
#include "coterie/tools/trial/lone/memory_disk.h"

namespace coterie::trial::lone {

class RestlessTwin {
 public:
  explicit RestlessTwin(uint64_t seed);

  // `only_request`: empty if the entry has several, or time moves on.
  Wrong apply(const Entry& entry, std::string_view only_request, state::ApplyEffects& effects);
  // `expected` is the reply of a state that is left in peace. A later call may tell the verdict.
  Wrong read(const std::string& request, uint64_t chance, const Reply& expected);
  // Between entries. `calm` has had the same ones.
  Wrong stir(const state::State& calm);
  const state::State& state() const { return state_; }

 private:
  struct SlicedRead {
    state::LongRead read;
    std::string request;
    Reply expected;
  };

  void fetch_for(std::string_view request, state::WantedValues& wanted);
  Wrong unforeseen_reads(std::string_view request, bool had_blocks) const;
  Wrong advance_reads();
  Wrong save_and_load();

  Random random_;
  const bool stores_values_;
  MemoryDisk disk_;
  state::State state_ = opened_state(first_ms);
  state::Defragmenter defragmenter_;
  std::vector<SlicedRead> reads_;
  state::SavedBlocks blocks_;
  std::string saved_parts_;  // the newest first
  uint32_t checkpoint_ = 0;
};

}  // namespace coterie::trial::lone
