// See resumable_speculation.h.
#include "coterie/server/shard/speculation/resumable_speculation.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/shard/speculation/speculator.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::shard {

namespace {

// In the steps of scripts: the work that may be repeated in any case, for each reply of an owner or fetched
// key, and for a fan-out of locks, which takes a commit.
constexpr uint64_t repeatable_work = 100'000, work_of_an_answer = 8'000;
constexpr uint64_t work_of_a_lock_fanout = 5'000'000;
// A pass that has waited for locks so often probably needs many more.
constexpr unsigned lock_waits_max = 4;

}  // namespace

ResumableSpeculation::ResumableSpeculation(ParkedFibers& parked, const Knowledge& knowledge,
                                           std::span<const Payload> requests, Reporting reporting)
    : parked_(parked), known_(knowledge), requests_(requests), reporting_(std::move(reporting)) {}

ResumableSpeculation::~ResumableSpeculation() { abandon(); }

Speculated ResumableSpeculation::advance(const state::StateData& control) {
  if (!is_computing()) has_waited_ = is_suspended();
  if (!is_suspended()) {
    fiber_ = script::Fiber::make([this] { result_ = speculator_->run(requests_); });
    if (fiber_ == nullptr) return speculate(control, known_, requests_, reporting_);
    speculator_ =
        std::make_unique<Speculator>(control, known_, reporting_, [this] { return suspend(); });
  }
  return resume(&control);
}

const state::StateData* ResumableSpeculation::suspend() {
  const script::Pause pause;
  heap_bytes_ = pause.heap_bytes();
  fiber_->suspend();
  return resumed_with_;
}

// A pass that guesses has few steps left, and one that cannot be parked runs on.
bool ResumableSpeculation::pause(const script::Invocation& invocation) {
  if (kills_long_scripts_) return false;
  const uint64_t bytes = script::Pause().heap_bytes();
  if (resumed_with_ == nullptr || !parked_.park(bytes, state::working_bytes(*resumed_with_)))
    return true;
  parked_bytes_ = bytes;
  computing_ = &invocation;
  const bool is_abandoned = suspend() == nullptr;
  computing_ = nullptr;
  if (!is_abandoned && kills_long_scripts_)
    COTERIE_COVERAGE_MARK("kill: a paused script across groups is stopped");
  return !is_abandoned && !kills_long_scripts_;
}

Speculated ResumableSpeculation::resume(const state::StateData* control) {
  COTERIE_ASSERT(is_suspended() && !result_);
  if (parked_bytes_) parked_.unpark(*parked_bytes_);
  parked_bytes_.reset();
  resumed_with_ = control;
  {
    const int64_t steps = control != nullptr ? control->settings.script_steps_at_once : INT64_MAX;
    const script::Pacing pacing(*this, static_cast<uint64_t>(steps));
    fiber_->resume();
  }
  replies_used_ = std::max(replies_used_, speculator_->pass().meter().replies_used());
  if (!result_) return speculator_->pass().missing();
  wasted_work_ += speculator_->pass().meter().work();
  fiber_.reset();
  speculator_.reset();
  lock_waits_ = 0;
  Speculated ended = *std::move(result_);
  result_.reset();
  return ended;
}

bool ResumableSpeculation::decide_to_wait(const state::StateData& control, bool for_locks) {
  COTERIE_ASSERT(is_suspended() && !is_computing() && !parked_bytes_);
  const uint64_t affordable =
      repeatable_work + work_of_an_answer * (replies_used_ + known_.keys.size());
  const bool pays =
      for_locks ? speculator_->pass().meter().work() > work_of_a_lock_fanout &&
                      ++lock_waits_ <= lock_waits_max
                : !can_replay_ || wasted_work_ + speculator_->pass().meter().work() > affordable;
  if (for_locks) wasted_work_ = 0;  // those fan-outs are few, and pay for themselves
  if (!pays || !parked_.park(heap_bytes_, state::working_bytes(control))) return false;
  parked_bytes_ = heap_bytes_;
  return true;
}

Speculated ResumableSpeculation::guess() { return resume(nullptr); }

void ResumableSpeculation::abandon() {
  if (!is_suspended()) return;
  speculator_->pass().stop();
  guess();
}

void ResumableSpeculation::note_later_time() {
  if (is_suspended() && speculator_->pass().depends_on_time()) abandon();
}

}  // namespace coterie::shard
