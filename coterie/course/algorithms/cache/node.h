// An origin or a cache, as one type of machine: a sim::MessageSimulator runs only one.
#pragma once

#include <utility>
#include <variant>

#include "coterie/course/algorithms/cache/cache.h"
#include "coterie/course/algorithms/cache/origin.h"

namespace coterie::cache {

struct Node {
  using Message = cache::Message;
  using Input = cache::Input;
  using Effects = cache::Effects;

  void step(Input&& input, Now now, Effects& out) {
    std::visit([&](auto& machine) { machine.step(std::move(input), now, out); }, role);
  }
  Instant next_deadline() const {
    return std::visit([](const auto& machine) { return machine.next_deadline(); }, role);
  }

  std::variant<Origin, Cache> role;
};

}  // namespace coterie::cache
