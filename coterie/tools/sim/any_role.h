// A MessageSimulator runs machines of one type. AnyRole makes one type of the roles of a protocol,
// such as a server and its clients, if they share Message, Input and Effects.
#pragma once

#include <utility>
#include <variant>

#include "coterie/base/machine.h"

namespace coterie::sim {

template <class First, class... Others>
struct AnyRole {
  using Message = typename First::Message;
  using Input = typename First::Input;
  using Effects = typename First::Effects;

  void step(Input&& input, Now now, Effects& out) {
    std::visit([&](auto& machine) { machine.step(std::move(input), now, out); }, role);
  }
  Instant next_deadline() const {
    return std::visit([](const auto& machine) { return machine.next_deadline(); }, role);
  }

  std::variant<First, Others...> role;
};

}  // namespace coterie::sim
