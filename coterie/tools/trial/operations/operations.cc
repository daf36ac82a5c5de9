// See operations.h.
#include "coterie/tools/trial/operations/operations.h"

#include "coterie/tools/trial/operations/workloads.h"

namespace coterie::trial {

namespace {
constexpr uint32_t first_operating_client = 1'100;
}

Operations::Operations(TalkSetting setting, const GroupReplicas& groups, WatchedGroups& watched,
                       Sharding::Await await, std::vector<std::unique_ptr<Runner>>& runners)
    : setting_(std::move(setting)),
      await_(std::move(await)),
      steward_(setting_, first_operating_client) {
  const Plan& plan = setting_.plan;
  if (plan.knobs.cold_keys > 0) workloads_.push_back(cold_keys_workload());
  if (plan.imports) workloads_.push_back(imports_workload());
  if (plan.chores) workloads_.push_back(chores_workload(groups));
  if (plan.erasures) workloads_.push_back(erasures_workload(setting_.simulation));
  if (plan.backups) workloads_.push_back(backups_workload(watched));
  if (plan.knobs.ceiling_kib > 0) workloads_.push_back(deferrals_workload());
  uint32_t number = first_operating_client;
  for (const auto& workload : workloads_)
    runners.push_back(std::make_unique<Talk>(setting_, ++number, workload.get()));
  if (!plan.kills) return;
  Workload* kills = workloads_.emplace_back(kills_workload()).get();
  for (uint32_t i = 0; i < kills_clients; ++i)
    runners.push_back(std::make_unique<Talk>(setting_, ++number, kills));
}

Operations::~Operations() = default;

bool Operations::for_each(void (Workload::*action)(Talk&), const std::vector<NodeId>& nodes) {
  steward_.move_to(nodes);
  return std::ranges::all_of(workloads_, [&](const auto& workload) {
    (*workload.*action)(steward_);
    return await_([&] { return steward_.unfinished(); });
  });
}

}  // namespace coterie::trial
