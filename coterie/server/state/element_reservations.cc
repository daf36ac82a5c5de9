// See element_reservations.h.
#include "coterie/server/state/element_reservations.h"

#include <vector>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/stream_claims.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

// None: the command takes nothing.
std::optional<ValueType> type_taken_by(const CommandDefinition& command) {
  if (command.kind != CommandClass::blocking || !command.has(flag_write)) return std::nullopt;
  if (command.has(flag_needs_streams)) return ValueType::stream;
  return command.family == Family::list ? ValueType::list : ValueType::sorted_set;
}

// A group that comes from a snapshot or a dump has no index yet.
void index_for_claims(StateData& state, uint8_t db, const KeyPlace& place, std::string_view name) {
  const Record* record = state.keyspace.find(db, place, state.now_ms);
  if (record == nullptr || !record->value.is(ValueType::stream)) return;
  const StreamGroup* group = record->value.stream().get().groups.find(name);
  if (group == nullptr || group->by_delivery().size() == group->pending().size()) return;
  Stream& stream = state.keyspace.find_for_write(db, place, state.now_ms)->value.stream().change();
  stream.groups.change(name)->index_deliveries();
}

}  // namespace

std::optional<Supply> supply_for(StateData& state, const Waiter& waiter,
                                 std::span<const Bytes> keys) {
  const auto command = CommandView::trusted(waiter.command.view());
  const std::optional<ValueType> type = type_taken_by(*command_by_number(command.command()));
  if (!type) return std::nullopt;
  const bool of_streams = *type == ValueType::stream;
  std::vector<std::string_view> args;
  if (of_streams) command.args(args);
  const std::string_view group = of_streams ? streams::group_of_reader(args) : "";
  const bool claims = of_streams && streams::waits_to_claim(args);
  std::optional<Supply> found;
  for (const Bytes& key : keys) {
    const KeyPlace place(key.view());
    if (claims) index_for_claims(state, waiter.db, place, group);
    const Record* record = state.keyspace.find(waiter.db, place, state.now_ms);
    if (record == nullptr || !record->value.is(*type)) continue;
    const uint64_t reserved = state.waiters.reserved(waiter.db, key.view(), group);
    const uint64_t count = of_streams ? streams::deliverable(record->value.stream().get(), args,
                                                             state.now_ms, reserved + 1)
                                      : record->value.elements();
    if (count > reserved) return Supply{key, Bytes(group), false};
    if (count > 0 && !found) found = Supply{key, Bytes(group), true};
  }
  return found;
}

std::optional<Reply> outcome_so_far(const State& state, SessionId session, uint64_t number) {
  const Waiters& waiters = state.data().waiters;
  const std::optional<uint64_t> id = waiters.of_request(session, number);
  if (!id) return state.kept_reply(session, number);
  return waiters.find(*id)->reservation ? Payload::copy_of(reservation_notice) : Reply();
}

}  // namespace coterie::state
