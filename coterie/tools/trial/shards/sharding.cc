// See sharding.h.
#include "coterie/tools/trial/shards/sharding.h"

#include <utility>

#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/shards/lost_majority.h"
#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

constexpr uint32_t steward_client = 700;

// At the operator's rate, copying a long log can take more time than a trial waits. A move to drained
// nodes never ends.
void lift_limits_on_moves(const state::State& control, Talk& steward) {
  Talk::Pipeline orders;
  const state::ShardMap* map = state::shard_map(control.data());
  if (map != nullptr && map->move_bytes_per_second != 0)
    orders.push_back({"COTERIE", "SHARD", "SET", "RATE", "0"});
  for (const auto& [target, grace] : control.settings().drains.grace_seconds)
    orders.push_back({"COTERIE", "UNDRAIN", target});
  if (!orders.empty()) steward.insist(orders, {});
}

// REQUIRES: kind != lists
std::unique_ptr<Workload> make_workload(ShardClientKind kind) {
  constexpr std::unique_ptr<Workload> (*makers[shard_client_kinds - 1])() = {
      accounts_workload,  items_workload,     waiters_workload, sleepers_workload,
      tokens_workload,    census_workload,    flushes_workload, deadlines_workload,
      catalog_workload,   order_workload,     room_workload,    feeds_workload,
      creations_workload, crossings_workload, chains_workload,  points_workload,
      retries_workload,   messages_workload,  tenants_workload, pipelines_workload,
      evictions_workload, caches_workload,    hotspot_workload};
  return makers[static_cast<size_t>(kind)]();
}

}  // namespace

Sharding::~Sharding() = default;

Sharding::Sharding(TalkSetting setting, const GroupReplicas& groups, WatchedGroups& watched,
                   Await await)
    : setting_(std::move(setting)),
      groups_(groups),
      watched_(watched),
      await_(std::move(await)),
      steward_(setting_, steward_client) {}

std::unique_ptr<Runner> Sharding::talk(uint32_t number, const PlannedClient& client) {
  std::unique_ptr<Workload>& workload = workloads_[*client.across];
  if (workload == nullptr) workload = make_workload(*client.across);
  return std::make_unique<Talk>(setting_, number, workload.get(), client);
}

void Sharding::move_to(const std::vector<NodeId>& nodes) {
  operator_.move_to(nodes);
  steward_.move_to(nodes);
}

bool Sharding::await_steward() {
  return await_([&] { return steward_.unfinished(); });
}

bool Sharding::for_each_workload(void (Workload::*action)(Talk&)) {
  for (auto& [kind, workload] : workloads_) {
    steward_.work_for(workload.get());
    (*workload.*action)(steward_);
    if (!await_steward()) return false;
    steward_.work_for(nullptr);
    steward_.insist({{"SELECT", "0"}}, {});
    if (!await_steward()) return false;
  }
  return true;
}

bool Sharding::set_up() {
  return for_each_workload(&Workload::set_up) && (!setting_.plan.shard_first || settle());
}

void Sharding::finish() {
  operator_.finish();
  const auto& shard = watched_.control().oracle.state().data().shard;
  slots_have_moved_ = shard != nullptr && !shard->owned.all();
}

bool Sharding::settle() {
  // Slots do not move to a group that has no room for them.
  if (has_generated_clients(setting_.plan))
    steward_.insist({{"CONFIG", "SET", "maxmemory", "0"}}, {});
  if (!await_steward()) return false;
  Instant hurry_at = setting_.simulation.now() + seconds(20);
  return await_([&] {
    if (setting_.simulation.now() >= hurry_at) {
      hurry_at = Instant::never();
      lift_limits_on_moves(watched_.control().oracle.state(), steward_);
    }
    operator_.shard_if_needed();
    return operator_.idle() ? groups_.unsettled() : "the operator gets no answer";
  });
}

void Sharding::lose_a_majority() {
  if (setting_.plan.changes_members()) return;  // the control group may be left with few voters
  if (stop_a_majority(setting_.simulation, groups_, steward_)) await_steward();
}

}  // namespace coterie::trial
