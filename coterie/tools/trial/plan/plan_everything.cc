// See plan_everything.h.
#include "coterie/tools/trial/plan/plan_everything.h"

#include "coterie/base/assert.h"
#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/plan_lagging.h"

namespace coterie::trial {

namespace {

// The nodes, the ordinary clients and the faults. The features that are left out here would decide
// whether commands are generated.
Plan draw_ordinary_part(Random& random, PlanOptions options) {
  options.everything = options.zones = false;
  options.eventual = options.recipes = options.feeds = 0;
  const uint32_t nodes = random.chance(0.2) ? 5 : 3;
  if (options.nodes == 0) options.nodes = nodes;
  options.members |= random.chance(0.25);
  options.quotas |= random.chance(0.15);
  options.documents |= random.chance(0.15);
  options.encryption |= random.chance(0.35);
  options.leases |= random.chance(0.4);
  options.governor |= Random(mix_seed(options.seed, 4'027)).chance(0.25);
  return draw_plan(options);
}

void draw_further_clients(Random& random, const PlanOptions& options, Plan& plan) {
  for (auto& [number, client] : plan.clients) {
    if (client.kind == workload::Kind::memory && options.eventual + options.recipes > 0)
      client.kind = workload::Kind::commands;
  }
  const auto count = [&](uint32_t asked, double probability, uint32_t usual) {
    return random.chance(probability) && asked == 0 ? usual : asked;
  };
  const bool evicts = plan.has_client(workload::Kind::memory);
  plan.restricted = count(options.restricted, 0.3, 8);
  plan.eventual = count(options.eventual, evicts ? 0 : 0.3, 3);
  plan.recipes = count(options.recipes, evicts ? 0 : 0.2, 8);
  plan.dependent_jobs |= plan.recipes > 0 && Random(mix_seed(options.seed, 4'021)).chance(0.4);
  plan.feeds = count(options.feeds, has_generated_clients(plan) ? 0.45 : 0.15, 2);
  plan.zones = random.chance(0.25) || options.zones;
  plan.logins = random.chance(0.3);
  plan.replays = random.chance(0.35);
  plan.many_names = random.chance(0.1);
  plan.readers = random.chance(plan.leases ? 0.8 : 0.15);
  if (!has_generated_clients(plan) || !random.chance(0.35)) return;
  for (uint32_t i = 0; i < 3; ++i)
    plan.clients[options.clients + i].kind = workload::Kind::contender;
}

}  // namespace

void fit_knobs_to_state(Plan& plan) {
  Knobs& knobs = plan.knobs;
  if (plan.recipes > 0 || plan.many_names) knobs.catch_up_log_kib = 0;
  // As in production, the bound for catching up must be far above one chunk of a snapshot.
  if (knobs.catch_up_log_kib != 0 && knobs.snapshot_chunk_bytes == 0)
    knobs.snapshot_chunk_bytes = 4'096;
  if (!plan.many_names || knobs.snapshot_log_kib == 0) return;
  knobs.snapshot_log_kib = 128;
  knobs.snapshot_chunk_bytes = knobs.snapshot_step_bytes = 32 << 10;
}

PlanOptions everything_plan_options() {
  return {
      .nodes = 0, .clients = 16, .duration = seconds(5), .everything = true, .draws_cluster = true};
}

Plan draw_with_any_cluster(PlanOptions options) {
  Random random(mix_seed(options.seed, 4'002));
  options.draws_cluster = false;
  options.tiering |= random.chance(0.35);
  options.search |= random.chance(0.2);
  options.progress |= random.chance(0.15) && !options.zones && !options.governor && !options.quotas;
  const bool has_three = options.nodes == 0 || options.nodes >= 3;
  if (options.shards == 0 && random.chance(0.35) && has_three) {
    options.shards = static_cast<uint32_t>(random.between(2, 3));
    options.shard_first = random.chance(0.7);
    if (options.nodes == 0) options.nodes = static_cast<uint32_t>(random.between(3, 5));
    options.clients -= options.clients / 4;
    options.duration = milliseconds(options.duration.ms() * 2 / 5);
  }
  options.witness |= random.chance(0.2) && has_three && !options.members && !options.zones;
  Plan plan = draw_plan(options);
  // With all faults, these two kinds are too often down for the whole run.
  if ((plan.shards > 0 || plan.witness) && options.only.empty())
    std::erase_if(plan.faults, [&](const PlannedFault&) { return random.chance(0.4); });
  draw_features(plan);
  return plan;
}

Plan draw_everything(const PlanOptions& options) {
  COTERIE_ASSERT(options.shards == 0);
  Random random(mix_seed(options.seed, 4'001));
  Plan plan = draw_ordinary_part(random, options);
  draw_further_clients(random, options, plan);
  fit_knobs_to_state(plan);
  plan.reuse = Random(mix_seed(options.seed, 4'031)).chance(0.5);
  plan.faulty_minority = true;
  if (!options.faults || !options.only.empty()) return plan;
  // Under all its faults a cluster is down for much of the time. Some situations take a majority that
  // works for seconds.
  if (random.chance(plan.logins || plan.readers || plan.many_names ? 0.6 : 0.2))
    std::erase_if(plan.faults, [&](const PlannedFault&) { return random.chance(0.8); });
  draw_lagging_nodes(random, options.hostile, plan);
  plan.ambushes = random.chance(0.4);
  return plan;
}

}  // namespace coterie::trial
