// See plan_tiering.h.
#include "coterie/tools/trial/plan/plan_tiering.h"

#include "coterie/base/random.h"

namespace coterie::trial {

Plan draw_with_tiering(PlanOptions options) {
  options.tiering = false;
  Plan plan = draw_plan(options);
  plan.tiering = true;
  Random random(mix_seed(plan.seed, 4'300));
  if (plan.value_bytes == 0 && random.chance(0.5))
    plan.value_bytes = static_cast<uint32_t>(random.between(200, 1'200));
  plan.tiny_blocks = Random(mix_seed(plan.seed, 4'302)).chance(0.4);
  plan.value_damage =
      options.faults && plan.seed % 2 == 1 && plan.nodes >= 3 && !plan.changes_members();
  if (!plan.value_damage) return plan;
  // The damaged node may have to join anew, for which the others must be whole.
  plan.freeze = false;
  for (PlannedShardChange& change : plan.shard_changes) {
    using enum PlannedShardChange::Kind;
    if (change.kind != add && change.kind != copies) continue;
    auto& count = change.numbers[change.kind == add ? 0 : 1];
    if (count < 3) count = 3;
  }
  std::erase_if(plan.faults, destroys_data);
  return plan;
}

}  // namespace coterie::trial
