// See plan_progress.h.
#include "coterie/tools/trial/plan/plan_progress.h"

#include "coterie/base/random.h"

namespace coterie::trial {

Plan draw_with_progress(PlanOptions options) {
  options.progress = options.hostile = false;
  Plan plan = draw_plan(options);
  plan.zones = plan.governor = false;
  plan.knobs = {};
  plan.frozen_ms = 0;
  if (plan.shards > 0) plan.freeze = false;
  for (auto& [number, client] : plan.clients) {
    if (client.kind == workload::Kind::memory || client.kind == workload::Kind::quotas)
      client.kind = workload::Kind::commands;
  }
  Random random(mix_seed(plan.seed, 4'700));
  constexpr uint64_t round_trips_ms[] = {2, 10, 40, 40, 100};
  plan.knobs.round_trip_ms = round_trips_ms[random.below(std::size(round_trips_ms))];
  if (random.chance(0.7)) plan.knobs.link_kib = static_cast<uint64_t>(random.between(500, 2'000));
  // On a thin link it takes several election timeouts.
  if (random.chance(0.7)) plan.knobs.large_kib = static_cast<uint64_t>(random.between(300, 1'000));
  if (plan.shards > 0) plan.knobs.queues = 4;  // so many are in several groups
  plan.knobs.distant_us = 1'000;
  return plan;
}

Plan draw_with_distance(PlanOptions options) {
  options.distant = false;
  Plan plan = draw_plan(options);
  make_distant(plan);
  return plan;
}

void make_distant(Plan& plan) {
  Random random(mix_seed(plan.seed, 4'701));
  Knobs& knobs = plan.knobs;
  // A follower commits first only if the links are slower than the disks.
  if (knobs.link_delay_us == 0 && knobs.round_trip_ms == 0)
    knobs.link_delay_us = static_cast<uint64_t>(random.between(200, 1'000));
  knobs.distant_us = 1 + (random.chance(0.2) ? 4 * knobs.link_delay_us : 0);
}

}  // namespace coterie::trial
