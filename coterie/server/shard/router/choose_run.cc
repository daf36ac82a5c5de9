// See choose_run.h.
#include "coterie/server/shard/router/choose_run.h"

#include <algorithm>
#include <utility>

#include "coterie/server/shard/router/blocking_run.h"
#include "coterie/server/shard/router/parallel_commit.h"
#include "coterie/server/shard/router/read_driver.h"
#include "coterie/server/shard/router/seal_run.h"
#include "coterie/server/shard/router/search_read.h"
#include "coterie/server/shard/router/speculative_read.h"
#include "coterie/server/shard/router/split_read.h"
#include "coterie/server/shard/router/two_phase_commit.h"
#include "coterie/server/shard/router/write_combiner.h"

namespace coterie::shard {

std::unique_ptr<Run> choose_run(Routing& routing, WriteCombiner& combiner,
                                std::span<const Request* const> requests, Run::Plan plan,
                                Run::Listener listener) {
  const auto read = [&](auto method) {
    return std::make_unique<ReadDriver>(routing, std::move(plan), std::move(listener), method);
  };
  const Request& first = *requests[0];
  if (first.kind == Request::Kind::seal)
    return std::make_unique<SealRun>(routing, plan, std::move(listener));
  if (std::ranges::all_of(requests, &Request::reads_without_locks)) {
    if (first.command->split == state::Split::findings) return read(std::in_place_type<SearchRead>);
    if (SplitRead::can_carry(first, routing)) return read(std::in_place_type<SplitRead>);
    return read(std::in_place_type<SpeculativeRead>);
  }
  if (first.blocks())
    return std::make_unique<BlockingRun>(routing, combiner, first, std::move(plan),
                                         std::move(listener));
  return combiner.start(requests, std::move(plan), std::move(listener));
}

std::unique_ptr<Run> choose_write(Routing& routing, std::span<const Request* const> requests,
                                  Run::Plan plan, Run::Listener listener) {
  size_t joined = 0;
  while (joined < requests.size() &&
         (requests[joined]->is_plain || requests[joined]->may_be_batched()))
    ++joined;
  if (routing.coordinator.catalog() != 0) {
    // A speculation takes twice as many commits, but may carry more than twice as many requests.
    if (PreparePlan prepares(routing, requests);
        prepares.requests() > 0 && 2 * prepares.requests() >= joined)
      return std::make_unique<ParallelCommit>(routing, plan, std::move(listener),
                                              std::move(prepares));
  }
  plan.requests.resize(std::max<size_t>(joined, 1));
  plan.tickets.resize(plan.requests.size());
  return std::make_unique<TwoPhaseCommit>(routing, std::move(plan), std::move(listener));
}

}  // namespace coterie::shard
