// See plan_scripts.h.
#include "coterie/tools/trial/plan_scripts.h"

#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/plan_settings.h"

namespace coterie::trial {

workload::ScriptOptions script_options(const Plan& plan, uint32_t number) {
  workload::ScriptOptions script;
  script.client = number;
  script.seed = mix_seed(plan.seed, 1'000 + number);
  script.pause_mean = microseconds(static_cast<int64_t>(plan.pause_us));
  script.keys = plan.keys;
  script.value_bytes = plan.value_bytes;
  script.commands = plan.eventual + plan.recipes > 0 ? sparing_commands() : data_commands();
  script.run_seed = plan.seed;
  script.epoch_ms = simulation_options(plan).clock.start.ms;
  return script;
}

workload::ScriptOptions script_options(const Plan& plan, uint32_t number,
                                       const PlannedClient& client) {
  workload::ScriptOptions script = script_options(plan, number);
  script.kind = client.kind;
  script.hurry = static_cast<double>(client.hurry_permille) / 1'000;
  script.conversations_max = client.conversations_max;
  script.left_out = client.left_out;
  for (const auto& [conversation, held] : client.held) script.starts[conversation] = held.at;
  return script;
}

}  // namespace coterie::trial
