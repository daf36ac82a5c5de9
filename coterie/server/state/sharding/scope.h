// What a request concerns in a sharded cluster. The router chooses a group by it, and the group checks it
// again when it applies the request. So it is format, and a change needs a new feature level.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/command_table.h"

namespace coterie::state {

std::string unsupported_error(const CommandDefinition& command);

// Appends the keys that the arguments name. Arguments that the handler will refuse name none.
void add_named_keys(const CommandDefinition& command, std::span<const std::string_view> args,
                    std::vector<std::string_view>& keys);
// SORT with BY or GET.
bool looks_keys_up(const CommandDefinition& command, std::span<const std::string_view> args);
// Of SCAN. None: it is malformed.
std::optional<uint16_t> slot_of_cursor(std::span<const std::string_view> args);

// Its views point into the arguments, and into `guards`.
struct Scope {
  std::vector<std::string_view> keys;  // with repetitions, and with those of the guards
  std::vector<Guard> guards;
  std::vector<std::string> names;         // of ONCE and FENCE, for Lock::names
  std::vector<std::string_view> sources;  // of EVAL
  std::vector<std::string_view> digests;  // of EVALSHA
  std::optional<uint16_t> cursor_slot;    // of a SCAN by itself
  std::optional<std::string_view> feed;   // whose position it answers
  bool all_groups = false;                // also those without slots
  const CommandDefinition* unsupported = nullptr;
  bool control = false;
  bool everything = false;
  bool needs_transaction = false;  // even if all its keys are in one group

  // Replaces what it held, and keeps the memory.
  void assign(const CommandTable& table, const CommandDefinition& command,
              std::span<const std::string_view> args);

 private:
  void add(const CommandTable& table, const CommandDefinition& command,
           std::span<const std::string_view> args, unsigned depth);
  void add_for_all_groups(const CommandDefinition& command, std::span<const std::string_view> args);
  void add_transaction(const CommandTable& table, std::span<const std::string_view> args);
};

}  // namespace coterie::state
