// When a pass of defragmentation begins, and how fast it goes. A pass usually takes one short step in
// each millisecond. While the process grows it takes longer steps, in proportion, so that it ends
// before the memory does. A garbage collector is paced in the same way.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/server/node/memory/pressure_gauge.h"
#include "coterie/server/node/messages/allocator.h"

namespace coterie::node {

class DefragmentationPace {
 public:
  static constexpr size_t usual_pieces = 300;  // of a step; fewer if the data are small

  void observe(const HeapUse& use, const PressureGauge& gauge, Instant now);
  bool in_pass() const { return next_step_ != Instant::never(); }
  // How many pieces to look at in this turn, which may be none.
  size_t take_step(MemoryPressure pressure, Instant now);
  void end_pass(const HeapUse& use, Instant now);
  Instant next_step() const { return next_step_; }

 private:
  bool is_due(const HeapUse& use, const PressureGauge& gauge, Instant now) const;

  Instant next_step_ = Instant::never();
  uint64_t calm_pieces_ = usual_pieces;
  uint64_t owed_pieces_ = 0;  // for the growth since the pass began
  uint64_t paid_up_to_ = 0;   // the most that the process has taken since then

  // A pass cannot move what a copy of the data shares, or what is no data at all. So the next one
  // waits until something has changed, or for a pause that doubles while passes are in vain.
  uint64_t scattered_before_ = 0;  // when the pass began
  uint64_t scattered_after_ = 0;   // both: the least since it ended
  uint64_t taken_after_ = 0;
  Duration pause_;
  Instant retry_at_{INT64_MIN};
};

}  // namespace coterie::node
