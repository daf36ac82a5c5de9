// See feed_readers.h.
#include "coterie/server/state/feed_readers.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/standby.h"

namespace coterie::state {

bool names_feed(const StateData& state, uint8_t db, const Scope& scope) {
  return state.feeds != nullptr && !scope.all_groups &&
         std::ranges::any_of(scope.keys, [&](std::string_view key) {
           return find_feed(state, db, key) != nullptr;
         });
}

bool names_feed(const StateData& state, const CommandView& request) {
  if (state.feeds == nullptr) return false;
  std::vector<std::string_view> args;
  request.args(args);
  Scope scope;
  scope.assign(command_table(), *command_by_number(request.command()), args);
  return names_feed(state, request.db(), scope);
}

bool needs_newer_catalog(const StateData& group, uint64_t catalog, const CommandView& request) {
  if (!is_too_old_for(group, catalog)) return false;
  const CommandDefinition& command = *command_by_number(request.command());
  // The commands of FEED always wait. A node's own questions name no version.
  const bool is_own =
      command.kind == CommandClass::internal && command.number != number::exec && catalog == 0;
  return !is_own &&
         (is_standby(group) || (!command.has(trait_of_feeds) && names_feed(group, request)));
}

}  // namespace coterie::state
