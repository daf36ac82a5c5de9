// See overdue_keys.h.
#include "coterie/server/node/requests/overdue_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/base/codec.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/read_part.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::node {

namespace {

bool is_overdue(const state::State& state, uint8_t db, std::string_view key, int64_t time_ms) {
  const state::Record* record =
      state.data().keyspace.find(db, state::KeyPlace(key), state.now_ms());
  return record != nullptr && (record->expired(time_ms) || record->has_expired_fields(time_ms));
}

bool is_any_overdue(const state::State& state, int64_t time_ms) {
  return time_ms > state.now_ms() && time_ms >= state.data().keyspace.next_deadline_ms();
}

OverdueUse overdue_use_of_all(const state::State& state, std::string_view commands, int64_t time_ms,
                              std::vector<std::string_view>& args) {
  OverdueUse use = OverdueUse::none;
  for (std::string_view rest = commands; !rest.empty();) {
    const auto read = state::CommandView::check(rest);
    if (!read || read->command() == state::number::read_part) break;
    use = std::max(use, use_of_overdue_keys(state, *read, time_ms, args));
    rest.remove_prefix(read->size_bytes());
  }
  return use;
}

OverdueUse overdue_use_of_part(const state::State& state, const state::ReadPart& part,
                               int64_t time_ms, std::vector<std::string_view>& args) {
  for (uint8_t db = 0; db < state::databases; ++db) {
    const auto overdue = [&](const std::string& key) {
      return is_overdue(state, db, key, time_ms);
    };
    if (std::ranges::any_of(part.keys, overdue) || std::ranges::any_of(part.whole_keys, overdue))
      return OverdueUse::contents;
  }
  return overdue_use_of_all(state, part.commands.view(), time_ms, args);
}

}  // namespace

OverdueUse use_of_overdue_keys(const state::State& state, const state::CommandView& read,
                               int64_t time_ms, std::vector<std::string_view>& args) {
  using state::Reach;
  const state::CommandDefinition* command = state::command_by_number(read.command());
  if (command == nullptr || !is_any_overdue(state, time_ms)) return OverdueUse::none;
  if (read.command() == state::number::read_part && read.argc() == 1) {
    const auto part = from_wire<state::ReadPart>(Payload::copy_of(read.arg(0)));
    return part ? overdue_use_of_part(state, *part, time_ms, args) : OverdueUse::none;
  }
  if (read.command() == state::number::exec && read.argc() == 2)
    return overdue_use_of_all(state, read.arg(1), time_ms, args);
  read.args(args);
  if (!state::arity_fits(*command, args.size() + command->name_words)) return OverdueUse::none;
  for (const state::ArgumentRun& run : state::keys_of_request(*command, args).keys) {
    for (size_t i = 0; i < run.count; ++i) {
      if (is_overdue(state, read.db(), args[run.first + i * run.step], time_ms))
        return OverdueUse::contents;
    }
  }
  if (command->split == state::Split::findings || command->reach == Reach::script ||
      state::looks_keys_up(*command, args))
    return OverdueUse::contents;
  const bool lists = command->reach == Reach::everything || command->reach == Reach::cursor;
  return lists ? OverdueUse::names : OverdueUse::none;
}

bool is_watch(const state::CommandView& read) {
  if (read.command() != state::number::read_part || read.argc() != 1)
    return read.command() == state::number::revisions;
  const auto part = from_wire<state::ReadPart>(Payload::copy_of(read.arg(0)));
  if (!part) return false;
  const auto first = state::CommandView::check(part->commands.view());
  return first && first->command() == state::number::revisions &&
         first->size_bytes() == part->commands.size();
}

state::State without_overdue_keys(const state::State& state, int64_t time_ms) {
  state::StateData data = state.data();
  data.now_ms = time_ms;
  return state::State(std::move(data));
}

}  // namespace coterie::node
