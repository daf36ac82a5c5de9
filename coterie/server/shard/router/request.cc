// See request.h.
#include "coterie/server/shard/router/request.h"

#include <algorithm>

#include "coterie/server/script/characters.h"
#include "coterie/server/shard/speculation/transaction_speculation.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/stream_claims.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/keyspace/scan_cursor.h"
#include "coterie/server/state/sharding/slot_keys.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::shard {

namespace {

bool only_reads_keys(const state::CommandDefinition& command) {
  using state::Reach;
  if (command.kind == state::CommandClass::internal)
    return command.number == state::number::revisions;
  return command.has(state::flag_readonly) && !command.has(state::trait_of_views) &&
         !command.has(state::trait_of_feeds) &&
         (command.reach == Reach::keys || command.reach == Reach::script ||
          command.reach == Reach::everything || command.reach == Reach::cursor);
}

bool all_only_read_keys(std::string_view commands) {
  while (!commands.empty()) {
    const auto view = state::CommandView::check(commands);
    const state::CommandDefinition* command =
        view ? state::command_by_number(view->command()) : nullptr;
    if (command == nullptr || !only_reads_keys(*command)) return false;
    commands.remove_prefix(view->size_bytes());
  }
  return true;
}

// `uses`: as Routing::slot_uses, or nullptr.
void find_slots(Request& request, const state::Scope& scope, const state::PrefixRules* rules,
                uint32_t* uses) {
  request.rules_version = rules != nullptr ? rules->version : 0;
  request.slot = scope.cursor_slot;
  request.other_slots.clear();
  for (const std::string_view key : scope.keys) {
    const uint16_t own = state::slot_under(rules, key);
    if (uses != nullptr) ++uses[own];
    if (!request.slot) request.slot = own;
    if (own != *request.slot) request.other_slots.push_back(own);
  }
}

Request under_newest_rules(Request request, const Routing& routing) {
  std::vector<std::string_view> args;
  request.view().args(args);
  state::Scope scope;
  scope.assign(state::command_table(), *request.command, args);
  find_slots(request, scope, routing.prefix_rules(), nullptr);
  return request;
}

void move_cursor(Request& scan, std::string_view cursor) {
  const state::CommandView view = scan.view();
  std::vector<std::string_view> args;
  view.args(args);
  args[0] = cursor;
  scan.slot = state::slot_of_cursor(args);
  PayloadBuilder out;
  state::encode_command(out, view.command(), view.db(), args, view.caller());
  scan.bytes = out.take();
}

Request::Kind kind_of(const Request& request, const state::Scope& scope) {
  using enum Request::Kind;
  const state::CommandDefinition& command = *request.command;
  if (request.blocks()) return blocking;
  if (!scope.seal.empty()) return seal;
  if (command.reach == state::Reach::view_copy &&
      arity_fits(command, request.view().argc() + command.name_words))
    return new_view;
  const bool only_reads = command.number == state::number::exec
                              ? all_only_read_keys(request.view().arg(1))
                              : only_reads_keys(command);
  return only_reads ? read : write;
}

Request::Company company_of(const Request& request, const state::Scope& scope) {
  using enum Request::Company;
  const state::CommandDefinition& command = *request.command;
  if (scope.needs_transaction) return none;
  if (request.blocks()) {
    const bool pops =
        command.split == state::Split::first_pop || command.split == state::Split::move_element;
    const bool may_share = pops ? !request.awaits_feeds : command.split == state::Split::streams;
    return may_share ? any_client : none;
  }
  if (!request.slot || scope.cursor_slot || scope.control || request.is_stale() ||
      request.awaits_feeds ||
      (command.kind == state::CommandClass::internal && command.number != state::number::exec))
    return none;
  return scope.wrappers.empty() && scope.guards.empty() ? any_client : own_pipeline;
}

}  // namespace

void Request::locate(const state::Scope& scope, Routing& routing) {
  find_slots(*this, scope, routing.prefix_rules(), routing.slot_uses.data());
  keys = scope.keys.size();
  kind = kind_of(*this, scope);
  if (kind == Kind::seal) slot.reset();
  if (scope.control) route = Route::control;
  if (scope.needs_transaction) route = Route::transaction;
  // The id of a view does not tell whether a replica has applied its opening.
  if (command->has(state::trait_of_views) && is_stale()) way = Way::read;
  if ((!is_stale() || bounds != nullptr) &&
      (scope.cursor_slot || command->number == state::number::keys_in_slot ||
       command->number == state::number::key_usage))
    awaited = GroupId();
  if (!scope.sources.empty() || !scope.digests.empty()) scripts = Scripts::cached;
  is_plain = command->reach == state::Reach::keys && !scope.needs_transaction && !blocks() &&
             !is_stale() && !awaits_feeds && command->kind != state::CommandClass::internal;
  company = company_of(*this, scope);
}

// Most requests only wait in their connection queues, so a few keys are not counted.
uint64_t Request::bytes_across_groups() const {
  constexpr uint64_t free_keys = 64;
  if (other_slots.empty()) return 0;
  return state::bytes_above(keys, free_keys) *
         (only_reads() ? bytes_of_routed_key : bytes_of_locked_key);
}

GroupId Request::group(Routing& routing) const {
  if (route == Route::transaction || awaits_feeds || reads_view()) return {};
  if (route == Route::control) return state::control_group;
  if (slot && rules_version != routing.prefix_rules_version())
    return under_newest_rules(*this, routing).group(routing);
  const GroupId owner = routing.owner_of(slot.value_or(0));
  const auto is_there = [&](uint16_t other) { return routing.owner_of(other) == owner; };
  return std::ranges::all_of(other_slots, is_there) ? owner : GroupId();
}

GroupId Request::group_without_leader(Routing& routing) const {
  for (const GroupId lost : routing.leaderless()) {
    const auto is_there = [&](uint16_t own) { return routing.owner_of(own) == lost; };
    if ((slot && is_there(*slot)) || std::ranges::any_of(other_slots, is_there)) return lost;
  }
  return {};
}

bool Request::reads_without_locks() const {
  // If a function turns out to write, its run gives way to a transaction.
  const bool is_expected_to_read = is_past_log() && command->reach == state::Reach::script;
  return (only_reads() || is_expected_to_read) && !needs_locks;
}

bool Request::knows_scripts(const Routing& routing) {
  if (!has_scripts() || scripts_known_at == routing.script_flushes()) return true;
  const ScriptSources sources = script_sources(*this, routing.groups.catalog());
  if (!sources.new_ones.empty() || sources.some_unknown) return false;
  scripts_known_at = routing.script_flushes();
  return true;
}

void Request::list_reads(state::Activity& tracking) const {
  if (!command->has(state::flag_readonly) && !has_scripts() &&
      command->number != state::number::exec)
    return;
  std::vector<std::string_view> args;
  view().args(args);
  state::Scope scope;
  scope.assign(state::command_table(), *command, args);
  for (const std::string_view key : scope.keys)
    tracking.accesses.push_back({state::KeyAccess::Kind::read, {{}, ticket}, std::string(key)});
}

bool Request::continue_scan(const Reply& page, Routing& routing) {
  if (scan == nullptr) {
    std::vector<std::string_view> args;
    view().args(args);
    const node::Catalog* known = routing.groups.catalog();
    scan = std::make_shared<JoinedScan>(
        args, known != nullptr ? state::working_bytes(known->data()) : reply_bytes_max);
  }
  const std::optional<uint16_t> next = scan->add(page);
  if (!next || routing.owner_of(*next) == routing.owner_of(static_cast<uint16_t>(*next - 1)))
    return false;
  move_cursor(*this, scan->cursor());
  return true;
}

bool Request::skip_to_shown_slot(Routing& routing) {
  unsigned next = *slot;
  while (next < state::slots &&
         std::ranges::count(shown, routing.owner_of(static_cast<uint16_t>(next))) == 0)
    ++next;
  if (next == state::slots || next == *slot) return next < state::slots;
  const uint64_t cursor = state::parse_cursor(view().arg(0)).value_or(0);
  move_cursor(*this, std::to_string(state::cursor_at_slot(cursor, next)));
  return true;
}

void Request::shorten_block(int64_t ms) {
  const state::CommandView request = view();
  std::vector<std::string_view> args;
  request.args(args);
  const std::optional<size_t> at = state::streams::position_of_timeout(args);
  if (!at) return;
  const int64_t before = state::parse_integer(args[*at]).value_or(0);
  const bool is_endless = before <= 0 || before == state::no_deadline;
  const std::string rest = std::to_string(is_endless ? 0 : std::max<int64_t>(before - ms, 1));
  args[*at] = rest;
  PayloadBuilder shortened;
  state::encode_command(shortened, request.command(), request.db(), args, request.caller());
  bytes = shortened.take();
}

ScriptSources script_sources(const Request& request, const node::Catalog* control) {
  std::vector<std::string_view> args;
  request.view().args(args);
  state::Scope scope;
  scope.assign(state::command_table(), *request.command, args);
  const state::ScriptCache none;
  const state::ScriptCache& cache = control != nullptr ? control->data().scripts : none;
  ScriptSources sources;
  for (const std::string_view source : scope.sources) {
    if (!cache.has_source(source) && std::ranges::count(sources.new_ones, source) == 0)
      sources.new_ones.emplace_back(source);
  }
  std::ranges::sort(scope.digests);
  scope.digests.erase(std::unique(scope.digests.begin(), scope.digests.end()), scope.digests.end());
  for (const std::string_view digest : scope.digests) {
    const state::Script* script = cache.find(script::lower_case(digest));
    if (script != nullptr) sources.found.emplace_back(script->source.view());
    sources.some_unknown |= script == nullptr;
  }
  return sources;
}

}  // namespace coterie::shard
