// See dry_run.h.
#include "coterie/server/state/scripting/dry_run.h"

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

struct DryRun::Impl {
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

DryRun::DryRun(const StateData& state, SetAsideRequest request, uint64_t steps_max) {
  tell_write_watcher_of_copy(state.keyspace);
  impl_ = std::make_unique<Impl>(state, std::move(request), steps_max);
}

DryRun::~DryRun() = default;

std::optional<ScriptVerdict> DryRun::advance() {
  const bool done = impl_->work.advance();
  const ScriptTally& tally = impl_->executor.script_terms().under_verdict();
  if (tally.first_overrun != 0)
    return ScriptVerdict{impl_->request.session, impl_->steps_max, tally.first_overrun};
  if (!done) return std::nullopt;
  // The real run has another time and other random numbers. It may take longer, but cannot be killed.
  const auto at_once = static_cast<uint64_t>(impl_->copy.settings.script_steps_at_once);
  return ScriptVerdict{impl_->request.session, 2 * std::max(tally.most_steps, at_once)};
}

ScriptVerdict DryRun::verdict_of_kill() const {
  const uint64_t running = impl_->executor.script_terms().under_verdict().begun;
  return {impl_->request.session, impl_->steps_max, std::max(running, impl_->request.script), true};
}

}  // namespace coterie::state
