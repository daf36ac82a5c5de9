// See standby_commands.h.
#include "coterie/server/state/standby_commands.h"

#include <algorithm>
#include <optional>

#include "coterie/server/state/commands/admin/limit_changes.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/execution/imported_commands.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/sharding/catalog.h"
#include "coterie/server/state/sharding/name_sender.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/values/bloom_filter.h"

namespace coterie::state {

namespace {

void reply_to_standby_step(Execution& x, bool is_done) {
  is_done ? x.reply().simple("OK") : x.reply().error("ERR malformed argument");
}

// A speculation only checks it: the rest of its transaction runs under the catalog that the groups have.
void standby_catalog(Execution& x) {
  Executor& executor = *x.context().executor;
  std::optional<StateData> copy;
  StateData& state =
      executor.speculation() != nullptr ? copy.emplace(executor.state()) : executor.state();
  reply_to_standby_step(x, install_standby_catalog(state, Payload::copy_of(x.arg(0))));
  executor.announce_new_users();
}

void standby_names(Execution& x) {
  StateData& state = x.context().executor->state();
  if (x.argc() == 0) {
    state.once = {};
    state.fences = {};
  }
  reply_to_standby_step(x, x.argc() == 0 || merge_names(state, Payload::copy_of(x.arg(0))));
}

void standby_revision(Execution& x) {
  reply_to_standby_step(x, raise_revision(x.arg(0), x.context().executor->state().revision));
}

void standby_filter(Execution& x) {
  const Record* record = x.find(x.arg(0));
  if (record != nullptr && !record->value.is(ValueType::bloom_filter))
    return x.reply().error(errors::wrong_type);
  if (std::max(x.arg(1).size(), x.arg(2).size()) > BloomFilter::block_bytes_max)
    return reply_to_standby_step(x, false);
  Edit edit = x.edit_or_create(x.arg(0), ValueType::bloom_filter);
  edit.change().as<BloomFilterValue>().set(x.arg(1), x.arg(2));
  edit.notify("bf.add");
  reply_to_standby_step(x, true);
}

// It stands in the log only for those who search a backup of the standby.
void standby_writers(Execution& x) { reply_to_standby_step(x, true); }

constexpr CommandDefinition standby_definitions[] = {
    {.number = standby_catalog_number,
     .name = "standby-catalog",
     .arity = 2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .traits = trait_changes_catalog,
     .summary = "Gives a standby the users, limits, settings and indexes of its primary.",
     .arguments = "catalog",
     .run = standby_catalog},
    {.number = standby_names_number,
     .name = "standby-names",
     .arity = -1,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .reach = Reach::everything,
     .summary = "Adds records to a standby's tables of ONCE and FENCE, or empties both.",
     .arguments = "[records]",
     .run = standby_names},
    {.number = standby_revision_number,
     .name = "standby-revision",
     .arity = 2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .reach = Reach::everything,
     .summary = "Raises a standby's revision above the fencing tokens of its primary.",
     .arguments = "floor",
     .run = standby_revision},
    {.number = standby_filter_number,
     .name = "standby-filter",
     .arity = 4,
     .flags = flag_write | flag_denyoom,
     .kind = CommandClass::internal,
     .keys = one_key<key_rw | key_update>,
     .summary = "Sets one block of a standby's Bloom filter.",
     .arguments = "key name bytes",
     .run = standby_filter},
    {.number = standby_writers_number,
     .name = "standby-writers",
     .arity = 2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .feature_level = first_level_of(Feature::promotions),
     .summary = "Notes in a standby's log who has written the keys of a round at the primary.",
     .arguments = "writers",
     .run = standby_writers},
};

}  // namespace

std::span<const CommandDefinition> standby_commands() { return standby_definitions; }

bool changes_copied_rules(const CommandDefinition& command,
                          std::span<const std::string_view> args) {
  if (command.number == number::change_users)
    return !args.empty() && args[0] != user_change::seed && args[0] != user_change::reset;
  for (size_t i = 0; command.number == number::configure && i < args.size(); i += 2) {
    const ClusterSetting* setting = find_cluster_setting(args[i]);
    if (setting != nullptr && is_copied_to_standby(*setting)) return true;
  }
  return command.number == change_limits_number;
}

}  // namespace coterie::state
