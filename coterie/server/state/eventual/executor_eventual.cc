// Applies writes from the backlog of a node (eventual_write.h, eventual_marks.h). Each is
// executed as a request of its own user would be. Its reply goes to nobody, so an error is recorded
// in the state.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/eventual/eventual_write.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::state {

namespace {

// Nobody would send it again if it failed for one of these passing reasons. Empty: there is none.
std::string reason_to_wait(const StateData& state, const ScriptBudget& budget,
                           const CommandDefinition* command, const EventualWrite& write) {
  if (is_out_of_memory(state) && needs_memory(write.command, state.feature_level))
    return std::string(out_of_memory_error(state));
  const auto steps = static_cast<uint64_t>(state.settings.script_steps_max);
  if (command != nullptr && command->group == "scripting" &&
      budget.next(steps, state.feature_level) < steps)
    return "TRYAGAIN other scripts have used the steps of this entry";
  return {};
}

// Why it is not even tried; empty: it is.
std::string eventual_refusal(const StateData& state, const CommandDefinition* command,
                             const EventualWrite& write) {
  if (command == nullptr)
    return fmt::format("ERR unknown command number {}", write.command.command());
  // Its keys may be in any group.
  if (state.shard != nullptr)
    return "ERR not applied: the cluster was sharded while this write waited in a backlog";
  // After a restore, the id may have been given to another user.
  const Users& users = state.users != nullptr ? *state.users : Users::initial();
  const Account* account = users.find(write.command.caller().user);
  if (account == nullptr || account->name != write.user) return std::string(deleted_user_error);
  return eventual_error(*command);
}

EventualFailure describe_failure(const CommandDefinition* command, const EventualWrite& write) {
  EventualFailure failure;
  failure.number = write.number;
  failure.accepted_ms = write.accepted_ms;
  failure.db = write.command.db();
  failure.user = write.user;
  if (command == nullptr) return failure;
  failure.command = command->name;
  std::vector<std::string_view> args;
  write.command.args(args);
  if (!arity_fits(*command, args.size() + command->name_words)) return failure;
  const RequestKeys keys = keys_of_request(*command, args);
  for (const ArgumentRun& run : keys.keys) {
    if (run.count == 0) continue;
    failure.key = args[run.first].substr(0, EventualFailure::text_bytes_max);
    break;
  }
  return failure;
}

constexpr CommandDefinition eventual_definitions[] = {
    {.number = apply_eventual_number,
     .name = "apply-eventual",
     .arity = -4,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .feature_level = first_level_of(Feature::eventual),
     .group = "internal",
     .summary = "Applies those writes from the backlog of a node that were not applied before.",
     .arguments = "node stream write [write ...]"},
};

}  // namespace

// If it is answered with an error, the node sends the remaining writes again.
void Executor::run_eventual(std::span<const std::string_view> args, ReplyBuilder& reply) {
  NodeId node;
  uint64_t stream = 0;
  std::vector<EventualWrite> writes;  // execute() overwrites `args`
  writes.reserve(args.size());
  for (const std::string_view bytes : args.subspan(2)) {
    if (const auto write = EventualWrite::check(bytes)) writes.push_back(*write);
  }
  if (!parse_unsigned(args[0], node.value) || !parse_unsigned(args[1], stream) ||
      writes.size() != args.size() - 2)
    return reply.error("ERR malformed writes of EVENTUAL");
  EventualMarks table = state_.eventual != nullptr ? *state_.eventual : EventualMarks();
  EventualMark& mark = table.use(node, stream);
  for (const EventualWrite& write : writes) {
    if (write.number <= mark.applied && !COTERIE_MUTANT("eventual-applied-again")) continue;
    const CommandDefinition* command = known(write.command.command());
    if (const std::string reason = reason_to_wait(state_, script_budget_, command, write);
        !reason.empty()) {
      reply.error(reason);
      break;
    }
    mark.applied = write.number;
    std::string error = eventual_refusal(state_, command, write);
    if (error.empty()) {
      if (Observer* observer = state_.observer) {
        RequestOrigin origin = observer->origin();
        origin.user = write.command.caller().user;
        observer->set_origin(origin);
      }
      const Reply answer = execute(SessionId(), 0, write.command);
      if (is_error(answer)) error = error_text(answer.view());
      serve_waiters();
    }
    if (error.empty()) continue;
    ++mark.failed;
    EventualFailure failure = describe_failure(command, write);
    failure.node = node;
    failure.stream = stream;
    failure.applied_ms = state_.now_ms;
    failure.error = std::move(error);
    table.add_failure(std::move(failure));
  }
  state_.eventual = std::make_shared<const EventualMarks>(std::move(table));
  if (reply.size() == 0) reply.simple("OK");
}

std::span<const CommandDefinition> eventual_commands() { return eventual_definitions; }

}  // namespace coterie::state
