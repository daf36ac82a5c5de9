// What operators and their tools do to a cluster while its faults strike. Each works with and without shards.
#pragma once

#include <memory>

#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/cluster/watched_groups.h"
#include "coterie/tools/trial/shards/talk.h"

namespace coterie::trial {

// What SAVE may answer on a failing disk.
inline std::vector<std::string_view> errors_of_save(const Plan& plan) {
  constexpr std::string_view not_written = "ERR the snapshot was not written";
  if (!plan.value_damage) return {not_written};
  return {not_written, "ERR the file ",
          "ERR the disk damages its files"};  // faster than they are replaced
}

// Reads snapshots, points and the log for backups. `watched` outlives it.
std::unique_ptr<Workload> backups_workload(WatchedGroups& watched);
// Saves, waits for copies, hands leadership over, and asks for the status. `groups` outlives it.
std::unique_ptr<Workload> chores_workload(const GroupReplicas& groups);
// Deletes values in many ways, has them erased, and searches all disks for them. `simulation` outlives it.
std::unique_ptr<Workload> erasures_workload(sim::Simulation& simulation);
// Sends the steps of an import, some of them twice or for another owner.
std::unique_ptr<Workload> imports_workload();
// Sends long scripts and functions, and kills them. It needs so many clients, with numbers in a row.
std::unique_ptr<Workload> kills_workload();
inline constexpr uint32_t kills_clients = 3;
// Writes Knobs::cold_keys keys of all types, a few with large elements, and then uses one now and then.
std::unique_ptr<Workload> cold_keys_workload();
// Lets a key enter an index that has no room for it below Knobs::ceiling_kib, and searches meanwhile.
std::unique_ptr<Workload> deferrals_workload();

}  // namespace coterie::trial
