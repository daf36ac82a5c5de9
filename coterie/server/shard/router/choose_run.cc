// See choose_run.h.
#include "coterie/server/shard/router/choose_run.h"

#include <utility>

#include "coterie/server/shard/router/seal_run.h"
#include "coterie/server/shard/router/transaction_run.h"

namespace coterie::shard {

std::unique_ptr<Run> choose_run(Routing& routing, std::span<const Request* const> requests,
                                Run::Plan plan, std::function<void(Run::Outcome)> done,
                                std::function<void()> changed) {
  if (requests[0]->is_seal && routing.has(Feature::names_in_slots))
    return std::make_unique<SealRun>(routing, plan, std::move(done), std::move(changed));
  return std::make_unique<TransactionRun>(routing, std::move(plan), std::move(done),
                                          std::move(changed));
}

}  // namespace coterie::shard
