// See side_runs.h.
#include "coterie/tools/trial/side/side_runs.h"

#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/tools/raft_cluster/raft_chaos.h"
#include "coterie/tools/trial/checks/reach.h"
#include "coterie/tools/trial/lone/lone_state.h"
#include "coterie/tools/trial/shards/bare/bare_trial.h"
#include "coterie/tools/trial/side/incidents.h"
#include "coterie/tools/trial/side/log_run.h"
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

namespace {

constinit Rehearsal given_rehearsal = nullptr;

std::optional<std::string> run_bare_raft(uint64_t seed) {
  Random random(seed);
  raft::ChaosOptions options{.seed = random.next(), .beats = random.chance(0.5)};
  const uint64_t variant = random.below(6);
  options.changes_members = variant < 2;
  options.early_commits = variant == 2 || variant == 3;
  options.slow_disks = variant == 4;
  options.has_witness = variant == 5 && random.chance(0.7);
  if (options.early_commits) options.length = seconds(3);
  if (options.slow_disks) options.length = seconds(20);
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
      {"saved data", saved_data_incident},
      {"lost files", lost_files_incident},
      {"long work", long_work_incident},
      {"outgrown disks", outgrown_disks_incident},
      {"a wrong directory", wrong_directory_incident},
      {"a claimed node", claim_incident},
      {"full disks", full_disks_incident},
      {"an upgrade", upgrade_incident},
      {"the figures of shards", shard_figures_incident},
      {"backups of shards", shard_backups_incident},
      {"old copies of groups", old_copies_incident},
      {"a lost group", lost_group_incident},
      {"an unsharded twin", unsharded_twin_incident},
      {"a lost value", lost_value_incident},
      {"little room for values", scarce_room_incident},
      {"a large state", large_state_incident}};
  const auto& [name, play] = incidents[turn % std::size(incidents)];
  Stage stage(seed);
  play(stage);
  return stage.broken().transform(
      [&](const std::string& reason) { return fmt::format("with {}, {}", name, reason); });
}

std::optional<std::string> run_side(uint64_t seed, uint64_t number,
                                    const std::function<void(const std::string&)>& narrate) {
  constexpr uint64_t per_round = 5;
  const uint64_t turn = seed + number / per_round, own_seed = mix_seed(seed, 4'949 + number);
  switch (number % per_round) {
    case 0:
      return play_scene(turn, narrate);
    case 2:
      return run_bare_logs(own_seed);
    case 4:
      return run_incident(turn, own_seed);
    default:
      return run_bare_raft(own_seed);
  }
}

}  // namespace

void use_rehearsals(Rehearsal rehearse) { given_rehearsal = rehearse; }

std::optional<std::string> run_sides(const Plan& plan,
                                     const std::function<void(const std::string&)>& narrate) {
  // The check of reach is about whole clusters, so the marks that side runs take must not count.
  std::vector<std::pair<CoverageMark, uint64_t>> counts_before;
  for (const CoverageMark& site : coverage_marks()) {
    if (!needs_side_run(site.name)) counts_before.emplace_back(site, site.count->load());
  }
  std::optional<std::string> wrong;
  for (uint64_t number = 0; number < plan.knobs.side_runs && !wrong; ++number)
    wrong = run_side(plan.seed, number, narrate);
  if (!wrong && plan.knobs.side_runs > 0 && given_rehearsal != nullptr)
    wrong = given_rehearsal(plan.seed);
  if (!wrong && plan.knobs.lone_entries > 0) wrong = try_lone_state(plan);
  if (!wrong && plan.knobs.bare_rounds > 0) wrong = run_bare_trial(plan);
  for (const auto& [site, before] : counts_before) site.count->store(before);
  return wrong;
}

}  // namespace coterie::trial
