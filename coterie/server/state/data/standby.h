// A standby cluster holds a copy of another cluster, its primary, and refuses all other writers
// (docs/decisions/0123-standby.md). To the state it is an import (import_record.h) that never lapses: the
// source is the primary's id, and the owner is the one program whose steps are taken.
#pragma once

#include <cstdint>
#include <map>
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

// A primary that a promotion has replaced is stopped under such an owner. It keeps its data until the operator
// lets a follower replace them.
inline constexpr std::string_view fenced_owner_prefix = "fenced-";
// A standby that ends under one of these has been promoted: in place of its primary, or beside it.
inline constexpr std::string_view promoting_owner_prefix = "promote-";
inline constexpr std::string_view detaching_owner_prefix = "detach-";

// Whether it is a standby whose data are not those of one moment, as during its first copy.
bool is_partial_standby(const StateData& state);

// Whether it is a standby that has no room in memory for a staged round. Its nodes then switch tiering on.
// Only the control group knows.
bool borrows_disks(const StateData& state);

// A round that does not fit into one step waits in this list until all of it has arrived.
inline constexpr uint8_t staged_round_db = databases - 1;
inline constexpr std::string_view staged_round_key = "coterie:staged-round:steps";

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
  // Of the primary's groups at `until_ms`. They are not stored beside a handover.
  std::map<GroupId, Revision> group_revisions = {};
  bool borrows_disks = false;  // until its staged round has been executed or removed

  std::string text() const;
  static StandbyPosition parse(std::string_view text);  // a malformed one counts as no copy
  bool operator==(const StandbyPosition&) const = default;
};

// The last promotion of a cluster. Its text is format, and is empty without a primary.
struct Promotion {
  std::string primary = {};  // until then. Empty: there has been no promotion
  bool replaces_primary = false;
  // That the cluster had reached. Its revision is the floor of all later writes, and of a later promotion.
  StandbyPosition position = {};

  std::string text() const;
  static Promotion parse(std::string_view text);
};

}  // namespace coterie::state
