// See script_speculation.h.
#include "coterie/server/state/scripting/script_speculation.h"

#include <algorithm>
#include <utility>

#include "coterie/server/script/sliced_work.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/write_watch.h"

namespace coterie::state {

StateData unobserved_copy(const StateData& state) {
  StateData copy = state;
  copy.activity = nullptr;
  copy.observer = nullptr;
  copy.view_copies = nullptr;
  return copy;
}

struct ScriptSpeculation::Impl {
  Impl(const StateData& state, SetAsideRequest tried, uint64_t steps)
      : copy(unobserved_copy(state)), request(std::move(tried)), steps_max(steps) {}

  void execute() {
    if (copy.sessions.find(request.session) == nullptr) return;  // it has been closed since
    executor.script_terms().impose({.session = request.session, .steps_max = steps_max});
    executor.entry_steps().probe();
    GroupExecutor(copy, executor)
        .execute(request.session, request.number, CommandView::trusted(request.command.view()));
  }

  StateData copy;
  const SetAsideRequest request;
  const uint64_t steps_max;
  ApplyEffects effects;
  Executor executor{copy, effects};
  script::SlicedWork work{[this] { execute(); }};  // last, because its end uses the others
};

ScriptSpeculation::ScriptSpeculation(const StateData& state, SetAsideRequest request,
                                     uint64_t steps_max) {
  tell_write_watcher_of_copy(state.keyspace);
  impl_ = std::make_unique<Impl>(state, std::move(request), steps_max);
}

ScriptSpeculation::~ScriptSpeculation() = default;

std::optional<ScriptEnding> ScriptSpeculation::advance() {
  const bool done = impl_->work.advance();
  const ScriptTally& tally = impl_->executor.script_terms().under_ending();
  if (tally.first_overrun != 0)
    return ScriptEnding{impl_->request.session, impl_->steps_max, tally.first_overrun};
  if (!done) return std::nullopt;
  // The real run has another time and other random numbers. It may take longer, but cannot be killed.
  const auto at_once = static_cast<uint64_t>(impl_->copy.settings.script_steps_at_once);
  return ScriptEnding{impl_->request.session, 2 * std::max(tally.most_steps, at_once)};
}

ScriptEnding ScriptSpeculation::ending_of_kill() const {
  const uint64_t running = impl_->executor.script_terms().under_ending().begun;
  return {impl_->request.session, impl_->steps_max, std::max(running, impl_->request.script), true};
}

}  // namespace coterie::state
