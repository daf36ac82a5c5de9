// See after_loss.h.
#include "coterie/server/state/sharding/after_loss.h"

#include <algorithm>
#include <vector>

#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/format/log_time.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

constexpr CommandDefinition after_loss_definitions[] = {
    {.number = control_recovered_number,
     .name = "control-recovered",
     .arity = 2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Raises the versions of the shard map and the catalog above those that were lost.",
     .arguments = "time"},
};

std::vector<uint64_t> imports_within(const ShardState& shard, const SlotSet& within) {
  std::vector<uint64_t> found;
  if (shard.imports == nullptr) return found;
  for (const auto& [from, source] : shard.imports->sources) {
    if (source.current != nullptr && !source.current->failed &&
        (slot_set_of(source.current->slots) & ~within).none())
      found.push_back(source.import);
  }
  return found;
}

}  // namespace

std::span<const CommandDefinition> after_loss_commands() { return after_loss_definitions; }

// None of the three rises once a millisecond for long.
void note_control_recovered(StateData& state, const CommandView& command) {
  const int64_t time_ms = command.argc() == 1 ? parse_integer(command.arg(0)).value_or(0) : 0;
  if (time_ms <= 0 || state.predates(Old::group_recovery) || shard_map(state) == nullptr) return;
  const auto raise = [&](uint64_t& version) {
    version = std::max(version + 1, static_cast<uint64_t>(time_ms));
  };
  ShardState& shard = shard_for_write(state);
  ShardMap map = *shard.map;
  map.groups[0].repair = GroupRecord::Repair::recovered;
  raise(map.version);
  shard.map = std::make_shared<const ShardMap>(std::move(map));
  raise(shard.catalog_version);
  raise(shard.feeds_version);
}

void claim_slots(StateData& state, const SlotRanges& claimed) {
  if (claimed.empty() || state.predates(Old::group_recovery)) return;
  const SlotSet arriving = slot_set_of(claimed) & ~state.shard->owned;
  for (const uint64_t import : imports_within(*state.shard, arriving)) adopt_slots(state, import);
  shard_for_write(state).owned |= arriving;
  const auto floor =
      revision_floor_at(add_ms(state.now_ms, state.settings.time_resets.revision_lead_ms));
  if (floor) state.revision = std::max(state.revision, *floor);
  begin_feed_epochs(state);
}

}  // namespace coterie::state
