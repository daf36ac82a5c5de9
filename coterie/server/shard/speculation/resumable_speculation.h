// The passes of one attempt's speculation (speculator.h). A pass runs on a fiber, and is suspended when it
// lacks something. Then there are two ways to go on:
//
// - It waits, and continues where it has stopped. That takes a fan-out for each thing that it lacks.
// - It guesses. That finds many independent things in one fan-out, but the next pass starts from the top.
//
// It guesses only while the repeated work stays in proportion to the fan-outs that waiting would take, as in
// the ski rental problem (Karlin et al. 1988, "Competitive Snoopy Caching"). So the cost is linear.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "coterie/server/script/fiber.h"
#include "coterie/server/script/interpreter.h"
#include "coterie/server/shard/speculation/parked_fibers.h"
#include "coterie/server/shard/speculation/transaction_speculation.h"

namespace coterie::shard {

class Speculator;

class ResumableSpeculation final : private script::Pacer {
 public:
  // `parked`, `knowledge` and `requests` outlive this object.
  ResumableSpeculation(ParkedFibers& parked, const Knowledge& knowledge,
                       std::span<const Payload> requests, Reporting reporting);
  ~ResumableSpeculation();

  // Continues the suspended pass, or begins a new one, until it ends or lacks something.
  Speculated advance(const state::StateData& control);
  bool is_suspended() const { return speculator_ != nullptr; }
  bool has_waited() const {
    return has_waited_;
  }  // the present pass has waited and got what it lacked
  // Whether the suspended pass is to wait for a fan-out of locks or of speculative runs. If not, call guess().
  bool decide_to_wait(const state::StateData& control, bool for_locks);
  Speculated guess();  // ends the suspended pass, and returns all that it has found missing
  // Ends the suspended pass, if there is one, because it depends on something that has changed.
  void abandon();
  void note_later_time();  // Knowledge::time_ms has risen
  void note_forgotten_speculations() { can_replay_ = false; }

  // The pass is suspended only because a script is long. It lacks nothing, and advance() goes on.
  bool is_computing() const { return computing_ != nullptr; }
  const script::Invocation& long_script() const { return *computing_; }  // REQUIRES: is_computing()
  void kill_long_scripts() { kills_long_scripts_ = true; }  // also those of later passes

 private:
  bool pause(const script::Invocation& invocation) override;
  const state::StateData* suspend();
  Speculated resume(const state::StateData* control);

  ParkedFibers& parked_;
  const Knowledge& known_;
  const std::span<const Payload> requests_;
  const Reporting reporting_;
  uint64_t wasted_work_ = 0;   // of the passes that have ended
  uint64_t replies_used_ = 0;  // the most of any pass
  bool can_replay_ = true;
  bool kills_long_scripts_ = false;

  // Of the present pass.
  std::unique_ptr<Speculator> speculator_;
  std::unique_ptr<script::Fiber> fiber_;
  std::optional<Speculated> result_;
  const state::StateData* resumed_with_ = nullptr;
  uint64_t heap_bytes_ = 0;               // of the pass's script
  std::optional<uint64_t> parked_bytes_;  // set while the pass waits
  bool has_waited_ = false;
  const script::Invocation* computing_ = nullptr;  // on the stack of the fiber
  unsigned lock_waits_ = 0;
};

}  // namespace coterie::shard
