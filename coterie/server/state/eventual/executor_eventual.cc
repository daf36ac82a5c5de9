// Applies writes from the backlog of a node (eventual_write.h, eventual_marks.h). Each is
// executed as a request of its own user would be. Its reply goes to nobody, so an error is recorded
// in the state.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/access.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/format/eventual_write.h"
#include "coterie/server/state/sharding/speculation.h"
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
  if (command != nullptr && command->family == Family::scripting &&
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
  if (state.shard != nullptr && state.predates(Old::sharded_eventual))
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

// Returns the write's error, if it has one.
std::string execute_eventual(Executor& executor, const StateData& state,
                             const EventualWrite& write) {
  if (Observer* observer = state.observer) {
    RequestOrigin origin = observer->origin();
    origin.user = write.command.caller().user;
    observer->set_origin(origin);
  }
  const Reply answer = executor.execute(SessionId(), 0, write.command);
  executor.serve_waiters();
  return is_error(answer) ? std::string(error_text(answer.view())) : std::string();
}

constexpr CommandDefinition eventual_definitions[] = {
    {.number = apply_eventual_number,
     .name = "apply-eventual",
     .arity = -4,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Applies those writes from the backlog of a node that were not applied before.",
     .arguments = "node stream write [write ...]"},
    {.number = deliver_eventual_number,
     .name = "deliver-eventual",
     .arity = -5,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .reach = Reach::wrapper,
     .family = Family::internal,
     .summary = "Applies writes from the backlog of a node in a transaction across groups.",
     .arguments = "node stream error write [write ...]"},
    {.number = mark_eventual_number,
     .name = "mark-eventual",
     .arity = -4,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Records how far a transaction has applied the backlog of a node.",
     .arguments = "node stream mark [number accepted db user command key error ...]"},
};

}  // namespace

// If it is answered with an error, the node sends the remaining writes again.
void Executor::run_eventual(const CommandDefinition& request,
                            std::span<const std::string_view> args, ReplyBuilder& reply) {
  constexpr std::string_view malformed = "ERR malformed writes of EVENTUAL";
  EventualProgress progress;
  if (!parse_unsigned(args[0], progress.node.value) || !parse_unsigned(args[1], progress.stream))
    return reply.error(malformed);
  if (request.number == mark_eventual_number) {
    if (!progress.read(args.subspan(2))) return reply.error(malformed);
    progress.store(state_);
    return reply.simple("OK");
  }
  if (state_.shard != nullptr && speculation_ == nullptr && !state_.predates(Old::sharded_eventual))
    return reply.error("TRYAGAIN the cluster has just been sharded");
  const bool is_delivery = request.number == deliver_eventual_number;
  const std::string given_error(is_delivery ? args[2] : "");
  std::vector<EventualWrite> writes;  // execute() overwrites `args`
  writes.reserve(args.size());
  for (const std::string_view bytes :
       args.subspan(is_delivery ? words_before_delivered_writes : 2)) {
    const auto write = EventualWrite::check(bytes);
    if (!write) return reply.error(malformed);
    writes.push_back(*write);
  }
  const uint64_t applied_before = eventual_applied(state_, progress.node, progress.stream);
  progress.applied = applied_before;
  for (const EventualWrite& write : writes) {
    if (write.number <= progress.applied) continue;
    const CommandDefinition* command = known(write.command.command());
    if (const std::string reason = reason_to_wait(state_, script_budget_, command, write);
        !reason.empty()) {
      reply.error(reason);
      break;
    }
    std::string error =
        given_error.empty() ? eventual_refusal(state_, command, write) : given_error;
    const size_t steps_before = speculation_ != nullptr ? speculation_->steps() : 0;
    if (error.empty()) error = execute_eventual(*this, state_, write);
    // The writes of a transaction share the room of one request. This one gets its own in the next.
    if (speculation_ != nullptr && progress.applied != applied_before &&
        error.find(out_of_memory_error(state_)) != std::string::npos) {
      speculation_->keep_steps(steps_before);
      break;
    }
    progress.applied = write.number;
    if (!error.empty())
      progress.failures.emplace_back(describe_failure(command, write)).error = std::move(error);
  }
  if (speculation_ == nullptr) {
    progress.store(state_);
  } else if (progress.applied != applied_before) {
    const std::vector<std::string> words = progress.arguments();
    speculation_->note_control_command(*known(mark_eventual_number),
                                       std::vector<std::string_view>(words.begin(), words.end()));
  }
  if (reply.size() == 0) reply.simple("OK");
}

std::span<const CommandDefinition> eventual_commands() { return eventual_definitions; }

}  // namespace coterie::state
