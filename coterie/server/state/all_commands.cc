// See all_commands.h.
#include "coterie/server/state/all_commands.h"

#include "coterie/server/state/changes/sync_marks.h"
#include "coterie/server/state/commands/admin/backup_times.h"
#include "coterie/server/state/commands/admin/erasure_requests.h"
#include "coterie/server/state/commands/changes/feed_commands.h"
#include "coterie/server/state/commands/definitions.h"
#include "coterie/server/state/commands/json/definitions.h"
#include "coterie/server/state/commands/search/search_commands.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/rewrite_budget.h"
#include "coterie/server/state/sharding/after_loss.h"
#include "coterie/server/state/sharding/group_probe.h"
#include "coterie/server/state/sharding/prefix_changes.h"
#include "coterie/server/state/standby_commands.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::state {

std::span<const CommandDefinition> core_commands();      // executor_wrappers.cc
std::span<const CommandDefinition> script_commands();    // script_commands.cc
std::span<const CommandDefinition> eventual_commands();  // eventual/executor_eventual.cc
std::span<const CommandDefinition> shard_commands();     // group_executor.cc

const CommandTable& command_table() {
  static const CommandTable table = [] {
    const CommandTable::Part parts[] = {core_commands(),
                                        script_commands(),
                                        eventual_commands(),
                                        string_commands(),
                                        counter_commands(),
                                        increx_commands(),
                                        string_range_commands(),
                                        bitmap_commands(),
                                        bitop_commands(),
                                        lcs_commands(),
                                        hyperloglog_commands(),
                                        list_commands(),
                                        blocking_commands(),
                                        hash_commands(),
                                        hash_expiry_commands(),
                                        set_commands(),
                                        set_combine_commands(),
                                        sorted_set_commands(),
                                        sorted_set_range_commands(),
                                        sorted_set_combine_commands(),
                                        geo_commands(),
                                        stream_commands(),
                                        stream_read_commands(),
                                        stream_group_commands(),
                                        stream_info_commands(),
                                        stream_release_commands(),
                                        json::read_commands(),
                                        json::write_commands(),
                                        json::scalar_commands(),
                                        json::array_commands(),
                                        search::index_commands(),
                                        search::query_commands(),
                                        search::vector_set_commands(),
                                        search::bloom_commands(),
                                        feed_commands(),
                                        view_commands(),
                                        shard_commands(),
                                        rewrite_commands(),
                                        lost_value_commands(),
                                        key_commands(),
                                        expiry_commands(),
                                        sort_commands(),
                                        dump_commands(),
                                        object_commands(),
                                        memory_commands(),
                                        prefix_commands(),
                                        backup_commands(),
                                        erasure_commands(),
                                        sync_mark_commands(),
                                        standby_commands(),
                                        probe_commands(),
                                        time_reset_commands(),
                                        after_loss_commands(),
                                        commands_elsewhere()};
    return CommandTable(parts);
  }();
  return table;
}

const CommandDefinition* find_command(std::string_view name) { return command_table().find(name); }
const CommandDefinition* command_by_number(uint16_t number) {
  return command_table().by_number(number);
}
std::span<const CommandDefinition* const> all_commands() { return command_table().all(); }

}  // namespace coterie::state
