// See group_executor.h: the commands of clients, and requests that wait.
#include "coterie/server/state/group_executor.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/budget_check.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/feed_readers.h"
#include "coterie/server/state/script_copies.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/sharding/budget_report.h"
#include "coterie/server/state/sharding/pop_terms.h"
#include "coterie/server/state/sharding/reservations.h"
#include "coterie/server/state/sharding/slot_keys.h"

namespace coterie::state {

namespace {

// A routed request ends early when its replies take so much. Its router sends the rest again.
constexpr size_t routed_replies_bytes_max = 4u << 20;
constexpr std::string_view malformed_routed = "ERR malformed routed request";

constexpr CommandDefinition shard_definitions[] = {
    {.number = number::routed,
     .name = "routed",
     .arity = 3,
     .flags = flag_write | flag_blocking | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Executes commands of one connection, as far as their keys are in this group.",
     .arguments = "header commands"},
    {.number = number::shard_operation,
     .name = "shard-operation",
     .arity = 2,
     .flags = flag_write | flag_blocking | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "A step of a transaction across groups or of a slot move, or a change of the map.",
     .arguments = "operation"},
    {.number = number::parallel_commit,
     .name = "staging",
     .arity = -2,
     .flags = flag_write | flag_blocking | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "A step of a transaction across groups that takes one commit.",
     .arguments = "operation [commands]"},
    {.number = number::speculate,
     .name = "rehearse",
     .arity = 2,
     .flags = flag_readonly | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Fetches locked keys, and tries commands on a copy of them.",
     .arguments = "request"},
    {.number = number::speculate_on_copy,
     .name = "trial",
     .arity = 2,
     .flags = flag_readonly | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Tries further commands on the copy that is kept for a transaction.",
     .arguments = "request"},
    {.number = number::key_usage,
     .name = "key-usage",
     .arity = 2,
     .flags = flag_readonly | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .keys = all_keys<key_ro>,
     .family = Family::internal,
     .summary = "How long ago and how often a key was used, as this replica knows it.",
     .arguments = "key"},
    {.number = number::budget_report,
     .name = "room-report",
     .arity = 1,
     .flags = flag_readonly | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "What the group uses of the limits on memory that it shares with others."},
    {.number = number::keys_in_slot,
     .name = "keys-in-slot",
     .arity = -2,
     .flags = flag_readonly | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .keys = one_key<key_ro>,
     .family = Family::internal,
     .summary = "Counts or lists the keys that share a slot with this one.",
     .arguments = "key [count]"},
    {.number = number::read_part,
     .name = "read-part",
     .arity = 2,
     .flags = flag_readonly | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "This group's part of a read across groups.",
     .arguments = "request"},
};

void shorten_wait(Waiters& waiters, SessionId session, uint64_t number, int64_t deadline_ms) {
  const uint64_t id = *waiters.of_request(session, number);
  waiters.set_deadline(id, std::min(deadline_ms, waiters.find(id)->deadline_ms));
}

bool can_be_routed(const CommandDefinition& command) {
  return command.number < number::routed || command.number == number::keys_in_slot;
}

// The group's catalog may be older than the node's, or newer.
Refusal refusal_for_catalog(const StateData& state, const RoutedHeader& header) {
  if (state.shard == nullptr || state.shard->catalog_version < header.catalog)
    return Refusal::behind;
  const bool may_be_flushed =
      !header.scripts.empty() && may_lack_script_flushes(state, header.catalog);
  return may_be_flushed ? Refusal::moved : Refusal::none;
}

Obstacle obstacle_to_routed(const StateData& state, const RoutedHeader& header,
                            const CommandDefinition& command, const CommandView& request,
                            const Scope& scope) {
  if (needs_newer_catalog(state, header.catalog, request)) return {Refusal::moved};
  if (may_lack_script_flushes(state, header.catalog) && !header.scripts_complete &&
      names_new_source(state, scope))
    return {Refusal::moved};
  // Only keys have a line to wait in, so a transaction must wait for the view.
  if (scope.describes_views && state.has(Feature::detailed_feeds) && obstacle_to_views(state, {}))
    return {Refusal::spans};
  return header.pop ? obstacle_to_pop(state, command, request.db(), scope, *header.pop)
                    : obstacle_to(state, scope, header.scripts_complete);
}

// Serving a waiter changes whom the following commands are attributed to.
class SavedOrigin {
 public:
  explicit SavedOrigin(const StateData& state) : state_(state) {
    if (state.activity != nullptr) of_activity_ = state.activity->origin;
    if (state.observer != nullptr) of_observer_ = state.observer->origin();
  }
  // For the command of a routed request at this position.
  void restore(uint64_t position = 0, uint32_t user = 0) const {
    const uint64_t bits = position << routed_position_shift;
    if (state_.activity != nullptr)
      state_.activity->origin = {of_activity_.session, of_activity_.number | bits};
    if (state_.observer != nullptr)
      state_.observer->set_origin(
          {of_observer_.node, of_observer_.number | bits, of_observer_.own, user});
  }

 private:
  const StateData& state_;
  Origin of_activity_;
  RequestOrigin of_observer_;
};

// A data group has only copies of the control group's scripts, and asks for one that it lacks. One request
// may need more of them than the group's part of the memory, so they go only when it has ended.
Reply with_scripts_trimmed(StateData& state, Reply reply) {
  constexpr uint64_t room_bytes_least = 32u << 10;
  if (state.scripts.size() > 0 && state.has(Feature::bounded_outboxes) && state.shard != nullptr &&
      state.shard->map == nullptr)
    state.scripts.trim(std::max(working_bytes_of_group(state) / 2, room_bytes_least));
  return reply;
}

}  // namespace

// Nearly all requests have the same header, and need as much room for their words as the one before.
struct RoutedScratch {
  void decode_header(std::string_view bytes) {
    if (header && encoded.view() == bytes) return;
    encoded = Payload::copy_of(bytes);
    header = decode_request<RoutedHeader>(encoded);
  }

  Payload encoded;
  std::optional<RoutedHeader> header;
  Scope scope;
  std::vector<std::string_view> args;
};

std::span<const CommandDefinition> shard_commands() { return shard_definitions; }

Reply GroupExecutor::execute_in_group(const Origin& origin) {
  const CommandDefinition* command = executor_.known(origin.request.command());
  if (command != nullptr) {
    if (command->number == number::routed)
      return with_scripts_trimmed(state_, run_routed(origin, true));
    if (command->number == number::shard_operation) return run_operation(origin);
    if (command->number == number::parallel_commit)
      return with_scripts_trimmed(state_, run_parallel_commit(origin));
    // Only the node's own requests come without the router.
    if (command->kind != CommandClass::internal || command->reach != Reach::control)
      return refusal_answer(Refusal::unrouted, origin.request.bytes());
  }
  return executor_.execute(origin.session, origin.number, origin.request);
}

void GroupExecutor::tell_usage(const StateData& state, uint8_t db, std::string_view key,
                               ReplyBuilder& reply) {
  const KeyUsage* usage = find_usage(state, db, key);
  if (usage == nullptr || state.activity == nullptr) return reply.null();
  const int64_t now_ms = state.activity->now_ms;
  reply.array(2);
  reply.bulk(std::to_string(std::max<int64_t>(now_ms / 1'000 - usage->last_ms() / 1'000, 0)));
  reply.bulk(std::to_string(usage->frequency(now_ms, state.settings.lfu_decay_time)));
}

Reply GroupExecutor::tell_budget(const StateData& state) {
  if (state.budget == nullptr) return reply_error("TRYAGAIN the group shares no limits");
  BudgetReport report = report_budget(state);
  report.owned = ranges_of(state.shard->owned);
  report.prefix_rules = version_of(state.keyspace.prefix_rules());
  report.samples =
      sample_for_eviction(state, mix_seed(state.applied.value, state.shard->group.value));
  return encode(report);
}

std::optional<Reply> GroupExecutor::run_within_grants(const Origin& origin, bool adds_data,
                                                      bool usage_polled) {
  BudgetCheck check(state_, {.usage_polled = usage_polled});
  const Revision before = state_.revision;
  Reply reply;
  if (check.admits(adds_data, origin.request.size_bytes()))
    reply = executor_.execute(origin.session, origin.number, origin.request);
  check.update_claim();
  if (check.in_doubt() && state_.revision == before) return std::nullopt;
  return reply;
}

void GroupExecutor::load_scripts(const RoutedHeader& header) {
  for (const std::string& source : header.scripts) {
    uint64_t steps_left = script::Limits::load_steps_max;
    // One that cannot be kept is answered NOSCRIPT, and its client sends the source.
    (void)state_.scripts.add(source, ScriptCache::From::eval, script_cache_rules(state_),
                             steps_left);
  }
}

Reply GroupExecutor::run_routed(const Origin& origin, bool may_wait) {
  if (origin.request.argc() != 2) return reply_error(malformed_routed);
  // It is in use if this request has waited, and is served within another.
  if (routed_.use_count() != 1) routed_ = std::make_shared<RoutedScratch>();
  const std::shared_ptr<RoutedScratch> scratch = routed_;
  auto& [encoded, header, scope, args] = *scratch;
  scratch->decode_header(origin.request.arg(0));
  if (!header) return reply_error(malformed_routed);
  if (const Refusal refusal = refusal_for_catalog(state_, *header); refusal != Refusal::none)
    return refusal_answer(refusal);
  load_scripts(*header);
  hear_told_time(state_, header->told);
  const int64_t told_before_us = state_.told_us;
  const SavedOrigin saved(state_);
  RoutedOutcome outcome;
  size_t bytes = 0;
  for (std::string_view rest = origin.request.arg(1);
       !rest.empty() && bytes < routed_replies_bytes_max;) {
    const auto inner = CommandView::check(rest);
    const CommandDefinition* command = inner ? executor_.known(inner->command()) : nullptr;
    if (command == nullptr || !can_be_routed(*command)) return reply_error(malformed_routed);
    rest.remove_prefix(inner->size_bytes());
    inner->args(args);
    const bool first = outcome.replies.empty(), alone = first && rest.empty();
    const bool blocks = class_of_request(*command, args) == CommandClass::blocking;
    if (blocks && !alone) return reply_error(malformed_routed);
    scope.assign(command_table(), *command, args, state_.shard->keeps_names);
    const Obstacle obstacle = obstacle_to_routed(state_, *header, *command, *inner, scope);
    if (obstacle.refusal == Refusal::locked && first && may_wait) {
      wait(origin, {line_of("holder", obstacle.holder->id)}, no_deadline);
      return {};
    }
    if (obstacle) {
      // A command of several keys could be passed over for ever. A transaction has its place in a queue.
      outcome.refusal =
          obstacle.refusal == Refusal::locked && first ? Refusal::spans : obstacle.refusal;
      break;
    }
    if (state_.budget == nullptr && command->kind != CommandClass::read && awaits_eviction(state_))
      break;
    saved.restore(outcome.replies.size(), inner->caller().user);
    auto executed = run_within_grants({origin.session, origin.number, *inner},
                                      may_add_data(*command, args), header->usage_polled);
    if (!executed) {
      executor_.script_terms().end_set_aside();
      outcome.refusal = Refusal::needs_usage_poll;
      break;
    }
    Reply& reply = *executed;
    if (executor_.script_terms().is_set_aside()) {
      // The whole request can be set aside only if nothing of it has been applied or has waited.
      if (!first || !may_wait) executor_.script_terms().end_set_aside();
      break;
    }
    if (executor_.script_left_group()) {
      outcome.refusal = Refusal::spans;
      break;
    }
    if (reply.empty() && header->deadline_ms)
      shorten_wait(state_.waiters, origin.session, origin.number, *header->deadline_ms);
    if (state_.told_us != told_before_us) outcome.told = told_time(state_);
    // The errors of a command that does not block must not look like those of the session.
    if (alone && outcome.told.us == 0 && (blocks || !is_error(reply))) return std::move(reply);
    bytes += reply.size();
    outcome.replies.push_back(std::move(reply));
    executor_.serve_waiters();
  }
  return encode_answer(outcome);
}

std::string GroupExecutor::line_of(std::string_view kind, const TransactionId& id) {
  return fmt::format("\xff\xfe{} {} {} {}", kind, id.node, id.run, id.number);
}

uint8_t GroupExecutor::database_of_waiter(const CommandView& request) {
  const std::optional<Operation> operation = operation_of(request);
  const Await* await = operation ? std::get_if<Await>(&*operation) : nullptr;
  if (await == nullptr) return request.db();
  const auto guards = decode_guards(await->guards.view());
  return guards && !guards->empty() ? guards->front().db : request.db();
}

void GroupExecutor::wait(const Origin& origin, std::vector<std::string_view> keys,
                         int64_t deadline_ms) {
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  Waiter waiter;
  waiter.session = origin.session;
  waiter.number = origin.number;
  waiter.deadline_ms = deadline_ms;
  waiter.command = Payload::copy_of(origin.request.bytes());
  waiter.keys = {keys.begin(), keys.end()};
  waiter.db = database_of_waiter(origin.request);
  state_.waiters.add(std::move(waiter));
}

void GroupExecutor::serve_line_of(const TransactionId& holder) {
  const std::string line = line_of("holder", holder);
  const SavedOrigin saved(state_);
  for (uint64_t last = 0; const Waiter* next = state_.waiters.next(0, line, last);) {
    const Waiter waiter = *next;
    last = waiter.id;
    const auto request = CommandView::trusted(waiter.command.view());
    if (request.command() != number::routed) continue;  // a client has named a key like the line
    state_.waiters.remove(waiter.id);
    if (state_.activity != nullptr) state_.activity->origin = {waiter.session, waiter.number};
    if (Observer* observer = state_.observer) {
      observer->set_origin({state_.sessions.find(waiter.session)->node, waiter.number,
                            waiter.session == observer->own_session});
    }
    Reply reply;
    const auto run = [&] { reply = run_routed({waiter.session, waiter.number, request}, false); };
    if (!run_inner_step(run)) reply = reply_error(unreadable_value_error);
    if (!reply.empty()) executor_.deliver(waiter, std::move(reply));
    executor_.serve_waiters();
  }
  saved.restore();
}

Reply GroupExecutor::await(const Origin& origin, const Await& await) {
  constexpr int64_t timeout_ms_max = 3'600'000;
  const auto guards = decode_guards(await.guards.view());
  if (!guards || guards->empty()) return reply_ok();
  std::vector<std::string_view> keys;
  for (const Guard& guard : *guards) {
    if (!state_.shard->owned[state_.keyspace.slot_of(guard.key)] ||
        !unchanged_in_group(state_, guard))
      return reply_ok();
    keys.emplace_back(guard.key);
  }
  wait(origin, std::move(keys),
       state_.now_ms + std::clamp<int64_t>(await.timeout_ms, 1, timeout_ms_max));
  return {};
}

void GroupExecutor::wake_awaiters(const LockSet& released) {
  if (state_.waiters.empty()) return;
  for (const std::string& key : released.awaited) {
    for (uint8_t db = 0; db < databases; ++db) {
      if (state_.keyspace.records(db) > 0 && state_.waiters.next(db, key, 0) != nullptr)
        executor_.note_pushed(db, key);
    }
  }
}

void GroupExecutor::interrupt_waiters_of_moved_keys() {
  std::vector<Waiter> all;
  state_.waiters.visit(0, [&](const Waiter& waiter) {
    all.push_back(waiter);
    return true;
  });
  const auto has_moved = [&](const Bytes& key) {
    return !state_.shard->owned[state_.keyspace.slot_of(key.view())];
  };
  for (const Waiter& waiter : all) {
    const auto request = CommandView::trusted(waiter.command.view());
    if (request.command() < number::routed) {
      executor_.interrupt_if_obstructed(waiter);
    } else if (waiter.deadline_ms != no_deadline && std::ranges::any_of(waiter.keys, has_moved)) {
      executor_.answer(waiter, reply_ok());  // an Await: the others have no deadline
    }
  }
}

}  // namespace coterie::state
