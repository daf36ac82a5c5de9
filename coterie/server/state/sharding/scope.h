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
// Of SCAN. None: it is malformed. Groups know stamped cursors from feature level 13 on.
std::optional<uint16_t> slot_of_cursor(std::span<const std::string_view> args,
                                       bool knows_stamps = true);

// PUBLISH and SPUBLISH, which any group with ShardState::keeps_names can execute.
inline bool is_publication(const CommandDefinition& command) {
  return command.has(trait_names_channel);
}

// As in Scope::names. `client`: its name in the table of ONCE.
std::string lock_name_of_number(std::string_view client, uint64_t number);
std::string lock_name_of_resource(std::string_view resource);
std::string lock_name_of_view(std::string_view id);
bool is_lock_name_of_wrapper(std::string_view name);

// Its views point into the arguments, and into `guards`.
struct Scope {
  // One ONCE or FENCE. Its record is in the group that owns `key`.
  struct Wrapper {
    bool is_once = false;
    std::string_view name, number;
    std::string_view key;
  };

  // The key of each wrapper is among them. So is the first channel, if there would be none otherwise.
  std::vector<std::string_view> keys;  // with repetitions, and with those of the guards
  std::vector<Guard> guards;
  std::vector<std::string> names;         // of ONCE and FENCE, for Lock::names
  std::vector<std::string_view> sources;  // of EVAL
  std::vector<std::string_view> digests;  // of EVALSHA
  std::vector<Wrapper> wrappers;          // in the order of `names`
  std::optional<uint16_t> cursor_slot;    // of a SCAN by itself
  std::optional<std::string_view> feed;   // whose position it answers
  bool all_groups = false;                // also those without slots
  const CommandDefinition* unsupported = nullptr;
  bool control = false;
  bool everything = false;
  bool has_own_share = false;      // one of its commands declares AtClusterPort::own_share
  bool needs_transaction = false;  // even if all its keys are in one group
  bool describes_views = false;    // from the leases of the control group
  bool publishes = false;          // outside of scripts
  bool nests_scripts = false;      // within EXEC, ONCE or FENCE
  std::string_view seal;           // if it is a seal (requests/name_records.h), its reply

  // Replaces what it held, and keeps the memory. Without `names_in_slots`, as below feature level 13,
  // ONCE, FENCE and messages belong to the control group, and there are no `wrappers`.
  void assign(const CommandTable& table, const CommandDefinition& command,
              std::span<const std::string_view> args, bool names_in_slots = true);

 private:
  void add(const CommandTable& table, const CommandDefinition& command,
           std::span<const std::string_view> args, unsigned depth);
  void add_for_all_groups(const CommandDefinition& command, std::span<const std::string_view> args);
  void add_backlog(const CommandTable& table, std::span<const std::string_view> args);
  void add_import(const CommandTable& table, std::span<const std::string_view> args);
  void add_transaction(const CommandTable& table, std::span<const std::string_view> args);
  void add_wrapper(const CommandTable& table, bool is_once, std::span<const std::string_view> args,
                   unsigned depth);

  bool names_in_slots_ = true;
  std::string_view first_channel_;
};

// The reply of ONCE with these arguments, if it is a seal (requests/name_records.h). Otherwise it is empty.
std::string_view reply_of_seal(std::span<const std::string_view> args);

}  // namespace coterie::state
