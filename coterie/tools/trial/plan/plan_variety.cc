// See plan_variety.h.
#include "coterie/tools/trial/plan/plan_variety.h"

#include <algorithm>

#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/plan_progress.h"

namespace coterie::trial {

void draw_shapes(Plan& plan) {
  Random random(mix_seed(plan.seed, 4'901));
  plan.shapes = random.chance(0.5);
  if (plan.value_bytes == 0 || !shape_of(plan).at_thresholds) return;
  plan.value_bytes = static_cast<uint32_t>(workload::bytes_at_threshold(random));
}

void draw_distance(Plan& plan) {
  if (plan.knobs.distant_us == 0 && Random(mix_seed(plan.seed, 4'902)).chance(0.3))
    make_distant(plan);
}

void draw_kills(Plan& plan) {
  // These would remove the keys of the scripts, or have long scripts of their own.
  const bool is_barred = has_generated_clients(plan) || plan.recipes > 0 || plan.imports ||
                         std::ranges::any_of(plan.clients, [](const auto& client) {
                           return client.second.across == ShardClientKind::evictions;
                         });
  plan.kills = !is_barred && Random(mix_seed(plan.seed, 4'903)).chance(0.15);
}

workload::DataShape shape_of(const Plan& plan) {
  if (!plan.shapes) return {};
  workload::DataShape shape = workload::draw_data_shape(plan.seed);
  shape.large_elements |= plan.tiny_blocks && !plan.tiering;  // few runs have such increments
  // These limits are drawn for a state of a few KiB.
  const Knobs& knobs = plan.knobs;
  for (const uint64_t limit : {knobs.snapshot_chunk_bytes, knobs.snapshot_step_bytes,
                               knobs.queue_kib, knobs.catch_up_log_kib, knobs.ceiling_kib})
    shape.large_elements &= limit == 0;
  return shape;
}

}  // namespace coterie::trial
