// See backup_times.h.
#include "coterie/server/state/commands/admin/backup_times.h"

#include <algorithm>

#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

constexpr CommandDefinition backup_definitions[] = {
    {.number = record_backup_number,
     .name = "record-backup",
     .arity = 3,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .traits = trait_needs_no_disk,
     .sent_as = "coterie|backup",
     .family = Family::internal,
     .summary = "Records up to when the cluster is backed up, verified, or copied to its standby.",
     .arguments = "taken | verified | standby unix-time-milliseconds"},
};

}  // namespace

void record_backup(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply) {
  const auto time_ms = parse_integer(args[1]);
  if (state.has(Feature::promotions) && same_word(args[0], "standby") && time_ms && *time_ms >= 0) {
    state.settings.standby_until_ms = std::min(*time_ms, state.now_ms);
    return reply.simple("OK");
  }
  const bool verified = same_word(args[0], "verified");
  if (!verified && !same_word(args[0], "taken")) return reply.error(errors::syntax);
  if (!time_ms || *time_ms <= 0) return reply.error(errors::not_an_integer);
  int64_t until_ms = std::min(*time_ms, state.now_ms);
  if (state.has(Feature::promotions) && is_standby(state))
    until_ms = std::min(until_ms, StandbyPosition::parse(state.current_import->position).until_ms);
  BackupTimes& times = state.settings.backups;
  times.taken_ms = std::max(times.taken_ms, until_ms);
  if (verified) times.verified_ms = std::max(times.verified_ms, until_ms);
  reply.simple("OK");
}

std::span<const CommandDefinition> backup_commands() { return backup_definitions; }

}  // namespace coterie::state
