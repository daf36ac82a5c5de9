// MULTI, EXEC, DISCARD, WATCH, UNWATCH. See transaction.h, and the rules about order in
// pipeline.h.
#include "coterie/server/state/data/transaction.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/services/reply_plans.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::KeyFlag;
using state::CommandDefinition;

bool has_local_items(const std::vector<TransactionItem>& items) {
  return std::any_of(items.begin(), items.end(), [](const TransactionItem& item) {
    return item.kind == TransactionItem::Kind::local;
  });
}

// Nothing of it concerns the state, and no key is watched.
void exec_here(LocalCall& call, ReplyPlan plan) {
  ReplyBuilder empty;
  empty.array(0);
  Reply reply = resolve(call.services, call.client, plan, empty.take());
  call.services.other_nodes().answer(call.client, plan, std::move(reply));
}

// Behind a write it goes through the log, as other reads do.
Route route_of_exec(const LocalCall& call) {
  const Client& client = call.client;
  const bool reads = client.transaction().has_state_commands() &&
                     client.transaction().only_reads() && client.watches().empty() &&
                     client.pipeline().replies().log_under_way() == 0;
  return reads ? Route::read : Route::log;
}

void exec_in_state(LocalCall& call, ExecPlan plan, bool only_state, Route route) {
  Client& client = call.client;
  const state::CommandDefinition* exec = state::command_by_number(state::number::exec);
  COTERIE_ASSERT(exec != nullptr);
  const std::string guards = client.watches().encoded_guards();
  const std::string_view args[] = {guards, client.transaction().encoded()};
  const bool holds = has_local_items(plan.items);
  std::unique_ptr<ReplyPlan> reply_plan;
  if (!only_state) reply_plan = std::make_unique<ReplyPlan>(std::move(plan));
  if (route == Route::read) {
    client.pipeline().ask_read(*exec, client.info().db, args, false, std::move(reply_plan));
  } else {
    call.services.prefix_finder().note(*exec, args, call.services.now().monotonic);
    client.pipeline().ask_log(*exec, client.info().db, args, std::move(reply_plan));
  }
  if (holds) client.pipeline().hold_what_follows();
}

Outcome run_multi(LocalCall& call) {
  if (call.client.transaction().active()) return call.refuse("ERR MULTI calls can not be nested");
  call.client.transaction().begin(call.client.info().db);
  return call.ok();
}

Outcome run_exec(LocalCall& call) {
  Client& client = call.client;
  Transaction& transaction = client.transaction();
  if (!transaction.active()) return call.refuse("ERR EXEC without MULTI");
  if (!transaction.broken() && !client.watches().failed()) {
    const Route route = route_of_exec(call);
    if (route == Route::log && client.pipeline().reads_under_way()) return Outcome::held;
    const bool only_state = transaction.only_state();
    ExecPlan plan{transaction.take_items()};
    if (!transaction.has_state_commands() && client.watches().empty()) {
      exec_here(call, std::move(plan));
    } else {
      exec_in_state(call, std::move(plan), only_state, route);
    }
  } else if (transaction.broken()) {
    call.reply.error("EXECABORT Transaction discarded because of previous errors.");
  } else {
    COTERIE_COVERAGE_MARK("EXEC after a WATCH that failed");
    call.reply.error("EXECABORT Transaction discarded because WATCH could not be answered.");
  }
  transaction.end();
  client.watches().clear();
  return Outcome::done;
}

Outcome run_discard(LocalCall& call) {
  if (!call.client.transaction().active()) return call.refuse("ERR DISCARD without MULTI");
  call.client.transaction().end();
  call.client.watches().clear();
  return call.ok();
}

// With `local-watch`, WATCH reads a replica that has all that this node has answered. If that is outdated,
// the keys are watched from an earlier moment on, so no change is missed. nullptr: it asks the leader.
std::shared_ptr<const node::ReadBounds> bounds_of_watch(Services& services) {
  if (!services.settings().local_watch || !services.view().freshness().complete_at) return nullptr;
  auto bounds = std::make_shared<node::ReadBounds>();
  bounds->timeout = milliseconds(node::ReadBounds::timeout_ms_max);
  std::optional<node::GroupIndexes> answered = services.gateway().group_indexes();
  bounds->lacks_groups = !answered;
  if (answered) bounds->after_in_groups = *std::move(answered);
  return bounds;
}

Outcome run_watch(LocalCall& call) {
  Client& client = call.client;
  if (client.transaction().active()) return call.refuse("ERR WATCH inside MULTI is not allowed");
  if (client.pipeline().waiting()) return Outcome::held;
  const uint8_t db = client.info().db;
  WatchPlan plan;
  std::set<std::string_view> seen;
  size_t bytes = client.watches().bytes();
  for (std::string_view key : call.words.subspan(1)) {
    if (!seen.insert(key).second || client.watches().contains(db, key)) continue;
    plan.keys.emplace_back(db, key);
    bytes += key.size();
  }
  const ConnectionLimits& limits = call.services.limits();
  if (client.watches().size() + plan.keys.size() > limits.watched_max ||
      bytes > limits.watched_bytes_max) {
    COTERIE_COVERAGE_MARK("a client watches too many keys");
    client.watches().fail();  // a pipelined EXEC must not run without its guards
    return call.refuse(fmt::format("ERR too many watched keys: at most {} of {} bytes together",
                                   limits.watched_max, limits.watched_bytes_max));
  }
  if (plan.keys.empty()) return call.ok();
  const state::CommandDefinition* revisions = state::command_by_number(state::number::revisions);
  COTERIE_ASSERT(revisions != nullptr);
  const std::vector<std::string> keys = [&] {
    std::vector<std::string> names;
    names.reserve(plan.keys.size());
    for (const WatchedKey& key : plan.keys) names.push_back(key.second);
    return names;
  }();
  const std::vector<std::string_view> args(keys.begin(), keys.end());
  const auto bounds = bounds_of_watch(call.services);
  client.pipeline().ask_read(*revisions, db, args, bounds != nullptr,
                             std::make_unique<ReplyPlan>(std::move(plan)), bounds);
  client.pipeline().hold_what_follows();
  return Outcome::done;
}

Outcome run_unwatch(LocalCall& call) {
  call.client.watches().clear();
  return call.ok();
}

constexpr CommandDefinition transaction_definitions[] = {
    {.number = 900,
     .name = "multi",
     .arity = 1,
     .flags = flag_fast | flag_noscript | flag_loading | flag_stale | flag_runs_in_multi,
     .family = state::Family::transactions,
     .summary = "Starts a transaction: the commands that follow are queued.",
     .local = &runs<run_multi, local_governs>},
    {.number = 901,
     .name = "exec",
     .arity = 1,
     .flags =
         flag_noscript | flag_loading | flag_stale | flag_runs_in_multi | flag_runs_transaction,
     .family = state::Family::transactions,
     .summary = "Applies the queued commands as one.",
     .local = &runs<run_exec>},
    {.number = 902,
     .name = "discard",
     .arity = 1,
     .flags = flag_fast | flag_noscript | flag_loading | flag_stale | flag_runs_in_multi,
     .family = state::Family::transactions,
     .summary = "Drops the queued commands.",
     .local = &runs<run_discard>},
    {.number = 903,
     .name = "watch",
     .arity = -2,
     .flags = flag_fast | flag_noscript | flag_loading | flag_stale | flag_runs_in_multi,
     .keys = state::all_keys<key_ro>,
     .family = state::Family::transactions,
     .summary = "Makes EXEC fail when one of the keys changes before it.",
     .arguments = "key [key ...]",
     .local = &runs<run_watch, local_governs>},
    {.number = 904,
     .name = "unwatch",
     .arity = 1,
     .flags = flag_fast | flag_noscript | flag_loading | flag_stale,
     .family = state::Family::transactions,
     .summary = "Forgets the watched keys.",
     .local = &runs<run_unwatch>},
};

}  // namespace

std::span<const CommandDefinition> transaction_commands() { return transaction_definitions; }

}  // namespace coterie::server
