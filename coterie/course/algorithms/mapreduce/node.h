// Coordinator or worker, as the one type of machine that a sim::MessageSimulator runs.
#pragma once

#include <utility>
#include <variant>

#include "coterie/course/algorithms/mapreduce/coordinator.h"
#include "coterie/course/algorithms/mapreduce/worker.h"

namespace coterie::mapreduce {

struct Node {
  using Message = mapreduce::Message;
  using Input = mapreduce::Input;
  using Effects = mapreduce::Effects;

  std::variant<Coordinator, Worker> role;

  void step(Input&& input, Now now, Effects& out) {
    std::visit([&](auto& machine) { machine.step(std::move(input), now, out); }, role);
  }
  Instant next_deadline() const {
    return std::visit([](const auto& machine) { return machine.next_deadline(); }, role);
  }
  // REQUIRES: that is its role
  const Coordinator& coordinator() const { return std::get<Coordinator>(role); }
  const Worker& worker() const { return std::get<Worker>(role); }
};

}  // namespace coterie::mapreduce
