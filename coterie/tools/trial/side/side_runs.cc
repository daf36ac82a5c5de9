// See side_runs.h.
#include "coterie/tools/trial/side/side_runs.h"

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/tools/raft_cluster/raft_chaos.h"
#include "coterie/tools/trial/side/incidents.h"
#include "coterie/tools/trial/side/log_run.h"

namespace coterie::trial {

namespace {

std::optional<std::string> run_bare_raft(uint64_t seed) {
  Random random(seed);
  raft::ChaosOptions options{.seed = random.next(), .beats = random.chance(0.5)};
  switch (random.below(6)) {
    case 0:
    case 1:
      options.changes_members = true;
      break;
    case 2:
    case 3:
      options.early_commits = true;
      options.length = seconds(3);
      break;
    case 4:
      options.slow_disks = true;
      options.length = seconds(20);
      break;
    default:
      break;
  }
  const Result<raft::ChaosReport> report = raft::run_chaos(options);
  return report ? std::nullopt
                : std::optional("with bare Raft machines, " + report.error().message);
}

std::optional<std::string> run_incident(uint64_t turn, uint64_t seed) {
  constexpr std::pair<std::string_view, void (*)(Stage&)> incidents[] = {
      {"a weaker --fsync", weaker_fsync_incident},
      {"a backlog of EVENTUAL", backlog_incident},
      {"a replica with wrong data", divergence_incident},
      {"changes of members", members_incident},
      {"a wrong directory", wrong_directory_incident},
      {"a claimed node", claim_incident},
      {"full disks", full_disks_incident},
      {"an upgrade", upgrade_incident},
      {"the figures of shards", shard_figures_incident},
      {"a lost value", lost_value_incident},
      {"little room for values", scarce_room_incident},
      {"a large state", large_state_incident}};
  const auto& [name, play] = incidents[turn % std::size(incidents)];
  Stage stage(seed);
  play(stage);
  return stage.broken().transform(
      [&](const std::string& reason) { return fmt::format("with {}, {}", name, reason); });
}

}  // namespace

std::optional<std::string> run_side(uint64_t seed, uint64_t number) {
  const uint64_t own_seed = mix_seed(seed, 4'950 + number);
  if (number % 2 == 0) return run_bare_raft(own_seed);
  return number % 4 == 1 ? run_bare_logs(own_seed) : run_incident(seed + number / 4, own_seed);
}

}  // namespace coterie::trial
