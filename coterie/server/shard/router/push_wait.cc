// See push_wait.h.
#include "coterie/server/shard/router/push_wait.h"

#include <algorithm>

#include "coterie/server/shard/rehearsal/split_commands.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::shard {

PushWait plan_push_wait(const Run::Plan& plan, LockedWork& work, int64_t time_ms) {
  // A waiter looks at its keys so often, in case the one that was woken before it has died.
  constexpr Duration await_time_max = seconds(5);
  const auto request = state::CommandView::trusted(plan.requests[0].view());
  std::vector<std::string_view> args;
  request.args(args);
  const state::CommandDefinition& command = *state::command_by_number(request.command());
  PushWait wait{.request = plan.requests[0]};
  int64_t ms = blocking_timeout_ms(command, args);
  if (ms > 0 && plan.wait_until_ms) ms = std::clamp<int64_t>(*plan.wait_until_ms - time_ms, 1, ms);
  if (ms != 0) wait.timeout = milliseconds(ms);
  if (const std::vector<std::string>& fixed = work.result().wait_args; !fixed.empty())
    wait.request =
        with_arguments(request, std::vector<std::string_view>(fixed.begin(), fixed.end()));
  std::vector<std::string_view> keys;
  state::add_named_keys(command, args, keys);
  if (command.split == state::Split::move_element) keys.resize(1);
  std::map<GroupId, std::vector<state::Guard>> guards;
  for (const std::string_view name : keys) {
    const std::string key(name);
    guards[work.known().keys.at(key).group].push_back({request.db(), key, work.seen(key)});
  }
  for (const auto& [group, own] : guards)
    wait.awaits[group] = {Payload::copy_of(state::encode_guards(own)),
                          await_time_max.ns / 1'000'000};
  return wait;
}

}  // namespace coterie::shard
