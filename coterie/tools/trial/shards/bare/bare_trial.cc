// See bare_trial.h.
#include "coterie/tools/trial/shards/bare/bare_trial.h"

#include "coterie/base/coverage_mark.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/tools/trial/plan/plan.h"
#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/shards/bare/message_check.h"
#include "coterie/tools/trial/shards/bare/placement_check.h"
#include "coterie/tools/trial/shards/bare/twin_check.h"

namespace coterie::trial {

std::optional<std::string> run_bare_trial(const Plan& plan) {
  // The marks tell what whole nodes reach (checks/reach.h).
  std::vector<std::pair<std::atomic<uint64_t>*, uint64_t>> marks;
  for (const CoverageMark& site : coverage_marks()) marks.emplace_back(site.count, *site.count);
  Random random(mix_seed(plan.seed, 4'950));
  std::optional<std::string> wrong = check_message_order(random);
  if (!wrong) wrong = check_placement(random, plan.knobs.bare_rounds / 3);
  if (!wrong) wrong = compare_with_twin(random.next(), plan.knobs.bare_rounds, shape_of(plan));
  for (const auto& [count, before] : marks) *count = before;
  state::reclaim_all();  // what is left to be freed would give the nodes turns
  return wrong.transform([](const std::string& reason) { return "with bare groups, " + reason; });
}

}  // namespace coterie::trial
