// What the state of a group does after `coterie recover`, or after a lost group was removed
// (docs/decisions/0088-control-voters-and-recovery.md).
#pragma once

#include <cstdint>
#include <span>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/sharding/slot_set.h"

namespace coterie::state {

// Args: the time of the recovery in milliseconds (decimal). In a block of session 0
inline constexpr uint16_t control_recovered_number = 1855;

std::span<const CommandDefinition> after_loss_commands();

// Nodes and data groups may know versions of the map, the catalog and the feeds that the control group
// has lost. This raises all three above those, and asks for a repair. A malformed command does nothing.
void note_control_recovered(StateData& state, const CommandView& command);

// Takes slots that no group owns, with those of their keys that an unfinished import has brought. Their
// tokens go on above all that the former owner can have given out. REQUIRES: state.shard != nullptr
void claim_slots(StateData& state, const SlotRanges& claimed);

}  // namespace coterie::state
