// See plan_scripts.h.
#include "coterie/tools/trial/plan_scripts.h"

#include <span>
#include <vector>

#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/plan_settings.h"

namespace coterie::trial {

namespace {

// With shards, a number of ONCE that is reused for other keys may run again. The workload `retries`
// repeats numbers as clients do.
std::vector<workload::CommandSyntax> with_fresh_numbers(
    std::span<const workload::CommandSyntax> usual) {
  std::vector<workload::CommandSyntax> commands(usual.begin(), usual.end());
  for (workload::CommandSyntax& command : commands) {
    if (command.name == "once") command.arguments = "client fresh-number command [argument ...]";
  }
  return commands;
}

std::span<const workload::CommandSyntax> commands_for(const Plan& plan) {
  const bool spares = plan.eventual + plan.recipes > 0;
  if (plan.shards == 0) return spares ? sparing_commands() : data_commands();
  static const auto sparing = with_fresh_numbers(sparing_commands());
  static const auto all = with_fresh_numbers(data_commands());
  return spares ? sparing : all;
}

}  // namespace

workload::ScriptOptions script_options(const Plan& plan, uint32_t number) {
  workload::ScriptOptions script;
  script.client = number;
  script.seed = mix_seed(plan.seed, 1'000 + number);
  script.pause_mean = microseconds(static_cast<int64_t>(plan.pause_us));
  script.keys = plan.keys;
  script.value_bytes = plan.value_bytes;
  script.commands = commands_for(plan);
  script.run_seed = plan.seed;
  script.shape = shape_of(plan);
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
