// See commands/memory.h.
#include "coterie/server/state/commands/memory.h"

#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

// Values keep their size up to date, so SAMPLES is only checked.
void memory_usage(Execution& x) {
  for (size_t i = 1; i < x.argc(); i += 2) {
    if (!same_word(x.arg(i), "samples") || i + 1 == x.argc())
      return x.reply().error(errors::syntax);
    const auto samples = parse_integer(x.arg(i + 1));
    if (!samples) return x.reply().error(errors::not_an_integer);
    if (*samples < 0) return x.reply().error(errors::syntax);
  }
  const Record* record = x.peek(x.arg(0));
  if (record == nullptr) return x.reply().null();
  x.reply().integer(static_cast<int64_t>(Keyspace::footprint_of(*record).at(x.feature_level())));
}

std::span<const CommandDefinition> memory_commands() {
  static constexpr CommandDefinition memory_definitions[] = {
      {.number = 1108,
       .name = "memory",
       .arity = -2,
       .subcommands = {&memory_usage_definition, 1}}};
  return memory_definitions;
}

}  // namespace coterie::state
