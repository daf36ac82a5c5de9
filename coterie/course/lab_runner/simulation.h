// What the labs' simulations have in common: their nodes, their end, and their diagrams.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/picture/run.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::lab {

// Nodes 1 to `count`, without `except`.
std::vector<NodeId> node_ids(uint64_t count, NodeId except = {});

// Adds nodes 1 to `count`, in this order.
template <class Machine>
void add_nodes(sim::MessageSimulator<Machine>& simulator, uint64_t count,
               const typename sim::MessageSimulator<Machine>::Make& make) {
  for (const NodeId id : node_ids(count)) simulator.add(id, make);
}

template <class Machine>
void run_until_idle(sim::MessageSimulator<Machine>& simulator) {
  while (simulator.step()) continue;
}

// Draws a delivered message that no simulator has carried. The result is valid until the next one.
picture::Message& add_message(picture::Run& run, uint64_t from, uint64_t to, picture::Span span,
                              std::string kind, std::string text);

// Finishes the recording, with `begin` at 0 of its axis.
picture::Run finish_since(picture::RunRecorder& recorder, Instant begin, Instant end);

}  // namespace coterie::lab
