// The names under which message_simulator.h was first released: programs written for them compile.
#pragma once

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::sim {

template <class Machine>
using Stage = MessageSimulator<Machine>;
using StageOptions = MessageSimulatorOptions;
using StageEvent = TraceEvent;

}  // namespace coterie::sim
