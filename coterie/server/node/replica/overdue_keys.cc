// See overdue_keys.h.
#include "coterie/server/node/replica/overdue_keys.h"

#include <algorithm>
#include <vector>

#include "coterie/base/codec.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/read_part.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::node {

namespace {

bool is_overdue(const state::State& state, uint8_t db, std::string_view key, int64_t time_ms) {
  const state::Record* record =
      state.data().keyspace.find(db, state::KeyPlace(key), state.now_ms());
  return record != nullptr && (record->expired(time_ms) || record->has_expired_fields(time_ms));
}

bool part_meets_overdue_key(const state::State& state, const state::ReadPart& part,
                            int64_t time_ms) {
  for (std::string_view rest = part.commands.view(); !rest.empty();) {
    const auto read = state::CommandView::check(rest);
    if (!read || read->command() == state::number::read_part) return false;
    if (meets_overdue_key(state, *read, time_ms)) return true;
    rest.remove_prefix(read->size_bytes());
  }
  for (uint8_t db = 0; db < state::databases; ++db) {
    const auto overdue = [&](const std::string& key) {
      return is_overdue(state, db, key, time_ms);
    };
    if (std::ranges::any_of(part.keys, overdue) || std::ranges::any_of(part.whole_keys, overdue))
      return true;
  }
  return false;
}

}  // namespace

bool meets_overdue_key(const state::State& state, const state::CommandView& read, int64_t time_ms) {
  if (time_ms <= state.now_ms()) return false;
  if (read.command() == state::number::read_part && read.argc() == 1) {
    const auto part = from_wire<state::ReadPart>(Payload::copy_of(read.arg(0)));
    return part && part_meets_overdue_key(state, *part, time_ms);
  }
  const state::CommandDefinition* command = state::command_by_number(read.command());
  if (command == nullptr) return false;
  std::vector<std::string_view> args, keys;
  read.args(args);
  if (command->group == "search" || command->reach == state::Reach::script ||
      state::looks_keys_up(*command, args))
    return state.data().keyspace.next_deadline_ms() <= time_ms;
  state::add_named_keys(*command, args, keys);
  return std::ranges::any_of(
      keys, [&](std::string_view key) { return is_overdue(state, read.db(), key, time_ms); });
}

}  // namespace coterie::node
