// See group_probe.h.
#include "coterie/server/state/sharding/group_probe.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

namespace {

constexpr CommandDefinition probe_definitions[] = {
    {.number = probe_group_number,
     .name = "probe-group",
     .arity = -1,
     .flags = flag_readonly | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "How far a group's log goes, who holds locks in it, and how much it stores.",
     .arguments = "[slots]"},
};

SlotRanges slots_with_locks(const LockSet& locks) {
  SlotSet set = slot_set_of(locks.slots);
  for (const LockName name : locks.names) {
    if (name >> 48 < slots) set.set(name >> 48);
  }
  return ranges_of(set);
}

}  // namespace

bool GroupProbe::is_locked_by(const TransactionId& id) const {
  return std::ranges::count(holders, id, &Holder::id) > 0;
}

GroupProbe probe_group(const StateData& state, bool with_slots) {
  GroupProbe probe{state.applied, state.applied_term, state.now_ms};
  if (state.shard == nullptr) return probe;
  probe.catalog = state.shard->catalog_version;
  probe.owned = ranges_of(state.shard->owned);
  for (const auto& [id, transaction] : state.shard->locks.all()) {
    if (transaction.stage == GroupTransaction::Stage::waiting ||
        transaction.stage == GroupTransaction::Stage::committed)
      continue;
    probe.holders.push_back({id, with_slots ? slots_with_locks(transaction.locks) : SlotRanges()});
  }
  probe.prefix_rules = version_of(state.keyspace.prefix_rules());
  probe.keys = keys_of_all_databases(state);
  probe.used_bytes = state.keyspace.memory_bytes();
  probe.ceiling_bytes = state.settings.memory_ceiling;
  probe.shared = state.current_import == nullptr ? probe.keys > 0 : state.current_import->shared;
  return probe;
}

void reply_group_probe(const StateData& state, bool with_slots, ReplyBuilder& reply) {
  reply.bulk(to_wire(probe_group(state, with_slots)).view());
}

std::optional<GroupProbe> decode_group_probe(const Reply& reply) {
  const size_t first = reply.view().find('\n') + 1;
  if (!reply.view().starts_with('$') || first + 2 > reply.size()) return std::nullopt;
  Result<GroupProbe> probe = from_wire<GroupProbe>(reply.slice(first, reply.size() - first - 2));
  return probe ? std::optional(*std::move(probe)) : std::nullopt;
}

std::span<const CommandDefinition> probe_commands() { return probe_definitions; }

}  // namespace coterie::state
