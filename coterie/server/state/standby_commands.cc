// See standby_commands.h.
#include "coterie/server/state/standby_commands.h"

#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/execution/imported_commands.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/sharding/catalog.h"
#include "coterie/server/state/sharding/name_sender.h"

namespace coterie::state {

namespace {

void reply_to_standby_step(Execution& x, bool is_done) {
  is_done ? x.reply().simple("OK") : x.reply().error("ERR malformed argument");
}

void standby_catalog(Execution& x) {
  Executor& executor = *x.context().executor;
  reply_to_standby_step(x, install_standby_catalog(executor.state(), Payload::copy_of(x.arg(0))));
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

constexpr CommandDefinition standby_definitions[] = {
    {.number = standby_catalog_number,
     .name = "standby-catalog",
     .arity = 2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .feature_level = first_level_of(Feature::standbys),
     .traits = trait_changes_catalog,
     .summary = "Gives a standby the users, limits, settings and indexes of its primary.",
     .arguments = "catalog",
     .run = standby_catalog},
    {.number = standby_names_number,
     .name = "standby-names",
     .arity = -1,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .feature_level = first_level_of(Feature::standbys),
     .reach = Reach::everything,
     .summary = "Adds records to a standby's tables of ONCE and FENCE, or empties both.",
     .arguments = "[records]",
     .run = standby_names},
    {.number = standby_revision_number,
     .name = "standby-revision",
     .arity = 2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .feature_level = first_level_of(Feature::standbys),
     .reach = Reach::everything,
     .summary = "Raises a standby's revision above the fencing tokens of its primary.",
     .arguments = "floor",
     .run = standby_revision},
};

}  // namespace

std::span<const CommandDefinition> standby_commands() { return standby_definitions; }

}  // namespace coterie::state
