// See replay_guard.h.
#include "coterie/server/node/tiering/replay_guard.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/lost_values.h"

namespace coterie::node {

bool ReplayGuard::prepare(const state::State& state, const Entry& entry) {
  if (has_stopped_) return false;
  const state::StateData& data = state.data();
  if (data.stored_values == nullptr ||
      (!has_diverged_ && store_.damaged().empty() && !state::uses_values_in_any_entry(data) &&
       !state::may_use_cold_values(data, entry)))
    return true;
  data.stored_values->salvage = &salvage_;
  const auto [is_possible, doubt] = salvage_.prepare(state, entry);
  if (is_possible && (doubt.empty() || options_.accepts_loss)) {
    if (!doubt.empty() && std::exchange(accepted_doubt_, doubt) != doubt) {
      io_.log(world::LogLevel::error,
              fmt::format("goes on at entry {}, although {}", entry.index.value, doubt));
    }
    return true;
  }
  data.stored_values->salvage = nullptr;
  has_stopped_ = true;
  io_.stop(fmt::format(
      "a value is damaged that acknowledged writes have used, and entry {} cannot be replayed "
      "without it: {}. Put the value files back, restore a backup, or {} (docs/operate/tiering.md)",
      entry.index.value, is_possible ? doubt : "no part of it can be left out",
      is_possible ? "start once with --tiering-accept-loss to lose what depends on the value"
                  : "remove the entry with `coterie recover --skip-entry`"));
  return false;
}

void ReplayGuard::applied() {
  state::StoredValues& values = *store_.values();
  if (std::exchange(values.salvage, nullptr) != nullptr && salvage_.has_diverged() &&
      !std::exchange(has_diverged_, true)) {
    io_.log(world::LogLevel::error,
            "acknowledged writes have used a value that is damaged now: the keys that they have "
            "computed from it are lost too");
  }
  // So that it counts as damaged, and its keys are named. A committed transaction can leave it too.
  if (values.has_unknown() && !store_.damaged().contains(state::unknown_value_name))
    store_.try_load(*values.unknown());
}

void ReplayGuard::begin_checkpoint(const state::State& state) {
  if (wants_checkpoint()) saved_ = state.applied();
}

}  // namespace coterie::node
