// See standby_moment.h.
#include "coterie/operate/backup/standby_moment.h"

#include "coterie/server/state/data/standby.h"

namespace coterie::backup {

std::optional<StandbyMoment> standby_moment_of(const state::State& control) {
  if (!state::is_standby(control.data())) return std::nullopt;
  const state::ImportRecord& record = *control.data().current_import;
  const auto position = state::StandbyPosition::parse(record.position);
  // A former primary has its own data, as they were when it stopped taking writes.
  const bool was_stopped =
      record.owner.starts_with(state::switch_owner_prefix) || record.owner.starts_with("fenced-");
  if (was_stopped && position.until_ms == 0)
    return StandbyMoment{record.source, record.heard_ms, true};
  return StandbyMoment{record.source, position.until_ms, position.is_consistent || was_stopped};
}

}  // namespace coterie::backup
