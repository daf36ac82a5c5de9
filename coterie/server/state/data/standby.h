// A standby cluster holds a copy of another cluster, its primary, and refuses all other writers
// (docs/decisions/0123-standby.md). To the state it is an import (import_record.h) that never lapses: the
// source is the primary's id, and the owner is the one program whose steps are taken.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/server/state/data/import_record.h"

namespace coterie::state {

inline constexpr std::string_view standby_error =
    "READONLY this cluster is a standby: write to its primary, or switch with `coterie standby`";

inline bool is_standby(const StateData& state) {
  return state.current_import != nullptr && state.current_import->is_standby;
}

// A planned switch stops the primary under an owner with the first prefix, and then under one with the second.
// In between, the primary still applies the writes that EVENTUAL has acknowledged.
inline constexpr std::string_view draining_owner_prefix = "switch-draining-";
inline constexpr std::string_view switch_owner_prefix = "switch-";

// The others depend on the size or the zones of a cluster.
bool is_copied_to_standby(const ClusterSetting& setting);

// How far the copy reaches. Its text is the position of the import, and is format.
struct StandbyPosition {
  // By the primary's clock: the standby has all writes that were acknowledged before. 0: no copy has ended.
  int64_t until_ms = 0;
  Revision revision = {};  // the highest that the primary has been seen with
  // False: a round that did not fit into one step has not ended, so some keys are newer than others.
  bool is_consistent = false;
  // The owner under which the primary had stopped taking writes for this standby. Empty: it had not.
  std::string handed_over_by = {};

  std::string text() const;
  static StandbyPosition parse(std::string_view text);  // a malformed one counts as no copy
  bool operator==(const StandbyPosition&) const = default;
};

}  // namespace coterie::state
