// See blocking_counts.h.
#include "coterie/server/state/blocking_counts.h"

#include <set>
#include <string_view>
#include <utility>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/state.h"

namespace coterie::state {

BlockingCounts blocking_counts(const State& state, NodeId node) {
  const StateData& data = state.data();
  std::set<std::pair<uint8_t, std::string_view>> keys, keys_of_groups;
  uint64_t with_timeout = 0;
  data.waiters.visit(0, [&](const Waiter& waiter) {
    if (data.sessions.find(waiter.session)->node != node) return true;
    const uint16_t command = CommandView::check(waiter.command.view())->command();
    const bool of_group = (command_by_number(command)->flags & flag_needs_streams) != 0;
    for (const Bytes& key : waiter.keys) {
      keys.emplace(waiter.db, key.view());
      if (of_group) keys_of_groups.emplace(waiter.db, key.view());
    }
    if (waiter.deadline_ms != no_deadline) ++with_timeout;
    return true;
  });
  return {keys.size(), keys_of_groups.size(), with_timeout};
}

}  // namespace coterie::state
