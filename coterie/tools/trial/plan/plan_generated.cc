// See plan_generated.h.
#include "coterie/tools/trial/plan/plan_generated.h"

#include <algorithm>

namespace coterie::trial {

void draw_generated_clients(Plan& plan, const PlanOptions& options) {
  using workload::Kind;
  constexpr Kind order[] = {Kind::commands, Kind::commands, Kind::cache,     Kind::listener,
                            Kind::commands, Kind::memory,   Kind::publisher, Kind::commands,
                            Kind::memory,   Kind::commands, Kind::cache,     Kind::listener,
                            Kind::commands, Kind::commands, Kind::cache,     Kind::commands};
  // This stream spares the first seeds, which the tests and examples of histories use.
  if (mix_seed(plan.seed, 2'521) % 3 != 0 && !options.quotas && !options.documents &&
      !options.search && options.feeds == 0)
    return;
  Random random(mix_seed(plan.seed, 82));
  const bool evicts = random.chance(options.feeds > 0 ? 0.6 : 0.35);
  // From 4 KiB on, a reply shares the memory of the value.
  if (random.chance(0.3)) plan.value_bytes = static_cast<uint32_t>(random.between(4'096, 6'000));
  plan.pause_us *= 2;  // a conversation has several commands
  for (auto& [number, client] : plan.clients) {
    client.kind = order[number % std::size(order)];
    if (client.kind == Kind::memory && !evicts) client.kind = Kind::commands;
    if (options.documents && (number % 4 == 0 || number % 4 == 3)) client.kind = Kind::documents;
    if (options.search && (number % 4 == 1 || number % 8 == 2 || number % 8 == 6) &&
        client.kind != Kind::memory)
      client.kind = Kind::search;
    if (options.quotas && number % 7 == 0) client.kind = Kind::quotas;
    client.shares.reset();
    // These keep their connections, so that they are still there when their node has caught up.
    if (client.kind == Kind::cache || client.kind == Kind::listener) client.hurry_permille = 0;
  }
}

void draw_low_ceiling(Plan& plan) {
  if (plan.has_client(workload::Kind::memory) || mix_seed(plan.seed, 4'124) % 3 != 0) return;
  Knobs& knobs = plan.knobs;
  knobs.ceiling_kib = 512;
  // These are drawn for a state of a few KiB.
  knobs.catch_up_log_kib = knobs.snapshot_chunk_bytes = knobs.snapshot_step_bytes =
      knobs.queue_kib = 0;
}

bool has_generated_clients(const Plan& plan) {
  return std::ranges::any_of(
      plan.clients, [](const auto& client) { return workload::is_generated(client.second.kind); });
}

}  // namespace coterie::trial
