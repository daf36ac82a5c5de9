// Incidents (tools/trial/side/incidents.h) in which the real code of `coterie-transfer` runs against simulated nodes.
// They are a module of their own, because that code is linked with sockets and OpenSSL, and the simulator is not.
// Each REQUIRES a new stage.
#pragma once

#include "coterie/tools/trial/side/stage/stage.h"

namespace coterie::trial {

// A mistake is found in a backup and undone, while clients write, replies are lost, nodes crash, slots move and the
// program is killed. No later write is overwritten, and all else is as it was before the mistake.
void undo_incident(Stage& stage);

// A standby that calls itself consistent holds one moment of its primary, through the same faults.
void standby_incident(Stage& stage);

}  // namespace coterie::trial
