// See nesting.h.
#include "coterie/server/state/execution/nesting.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::state {

Request innermost_request(const CommandTable& commands, Request request) {
  while (request.command != nullptr && holds_a_command(*request.command)) {
    const size_t skipped = std::min<size_t>(request.command->nested_at, request.words.size());
    request.words = request.words.subspan(skipped);
    request.command = commands.find(request.words);
  }
  return request;
}

std::string eventual_error(const CommandDefinition& inner) {
  const auto because = [&](std::string_view reason) {
    return fmt::format("ERR 'eventual' cannot hold '{}'{}", inner.name, reason);
  };
  if (holds_a_command(inner)) return because(", which holds another command");
  if (inner.kind == CommandClass::blocking) return because(", which can wait for other clients");
  if (inner.kind == CommandClass::read) return because(", which only reads: send it by itself");
  // FLUSHALL and its kin would do harm at a time that nobody has chosen.
  if (inner.kind == CommandClass::write && (!inner.keys.empty() || inner.has(flag_pubsub)))
    return {};
  return because(": it takes commands that write keys, run scripts or publish");
}

std::string nesting_error(const CommandDefinition& outer, const CommandDefinition& inner) {
  if (outer.number == number::eventual) return eventual_error(inner);
  if (outer.number == number::exec) {
    if (inner.number == number::exec) return "ERR a transaction cannot hold another one";
    const bool refused = (inner.flags & flag_refused_in_multi) != 0;
    return refused ? "ERR Command not allowed inside a transaction" : std::string();
  }
  if (inner.number == number::once || inner.number == outer.number) {
    return fmt::format("ERR '{}' cannot hold '{}': ONCE stands outside, FENCE within it",
                       outer.name, inner.name);
  }
  if (inner.kind == CommandClass::read || inner.kind == CommandClass::write) return {};
  if (inner.asks_to_wait != nullptr) return {};  // as in a transaction, it does not wait there
  if (inner.kind == CommandClass::blocking) {
    return fmt::format("ERR '{}' cannot hold '{}', which waits: use its form that does not wait",
                       outer.name, inner.name);
  }
  return fmt::format("ERR '{}' cannot hold '{}': it takes commands that read or write data",
                     outer.name, inner.name);
}

}  // namespace coterie::state
