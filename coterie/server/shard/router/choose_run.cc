// See choose_run.h.
#include "coterie/server/shard/router/choose_run.h"

#include <algorithm>
#include <utility>

#include "coterie/server/shard/router/rehearsed_read_run.h"
#include "coterie/server/shard/router/seal_run.h"
#include "coterie/server/shard/router/search_run.h"
#include "coterie/server/shard/router/split_read_run.h"
#include "coterie/server/shard/router/staged_run.h"
#include "coterie/server/shard/router/transaction_run.h"

namespace coterie::shard {

std::unique_ptr<Run> choose_run(Routing& routing, std::span<const Request* const> requests,
                                Run::Plan plan, std::function<void(Run::Outcome)> done,
                                std::function<void()> changed) {
  if (requests[0]->is_seal && routing.has(Feature::names_in_slots))
    return std::make_unique<SealRun>(routing, plan, std::move(done), std::move(changed));
  if (std::ranges::all_of(requests, [&](auto* one) { return one->reads_without_locks(routing); })) {
    if (requests[0]->command->split == state::Split::findings)
      return std::make_unique<SearchRun>(routing, std::move(plan), std::move(done),
                                         std::move(changed));
    if (SplitReadRun::can_carry(*requests[0], routing))
      return std::make_unique<SplitReadRun>(routing, std::move(plan), std::move(done),
                                            std::move(changed));
    return std::make_unique<RehearsedReadRun>(routing, std::move(plan), std::move(done),
                                              std::move(changed));
  }
  const auto plain = static_cast<size_t>(std::ranges::find(requests, false, &Request::is_plain) -
                                         requests.begin());
  if (routing.has(Feature::staged_commits) && routing.coordinator.catalog() != 0) {
    // A rehearsal takes twice as many commits, but may carry more than twice as many requests.
    if (StagePlan stages(routing, requests);
        stages.requests() > 0 && 2 * stages.requests() >= plain) {
      return std::make_unique<StagedRun>(routing, std::move(plan), std::move(stages),
                                         std::move(done), std::move(changed));
    }
  }
  plan.requests.resize(std::max<size_t>(plain, 1));
  plan.tickets.resize(plan.requests.size());
  return std::make_unique<TransactionRun>(routing, std::move(plan), std::move(done),
                                          std::move(changed));
}

}  // namespace coterie::shard
