// See choose_run.h.
#include "coterie/server/shard/router/choose_run.h"

#include <algorithm>
#include <utility>

#include "coterie/server/shard/router/read_driver.h"
#include "coterie/server/shard/router/rehearsed_read.h"
#include "coterie/server/shard/router/search_read.h"
#include "coterie/server/shard/router/split_read.h"
#include "coterie/server/shard/router/write_driver.h"

namespace coterie::shard {

std::unique_ptr<Run> choose_run(Routing& routing, std::span<const Request* const> requests,
                                Run::Plan plan, std::function<void(Run::Outcome)> done,
                                std::function<void()> changed) {
  const auto read = [&](auto method) {
    return std::make_unique<ReadDriver>(routing, std::move(plan),
                                        Run::Listener{std::move(done), std::move(changed)}, method);
  };
  const auto write = [&](auto... part) {
    return std::make_unique<WriteDriver>(routing, std::move(plan),
                                         Run::Listener{std::move(done), std::move(changed)},
                                         std::move(part)...);
  };
  const Request& first = *requests[0];
  if (first.is_seal && routing.has(Feature::names_in_slots))
    return write(std::make_unique<SealTally>(plan.requests));
  if (std::ranges::all_of(requests, [&](auto* one) { return one->reads_without_locks(routing); })) {
    if (first.command->split == state::Split::findings) return read(std::in_place_type<SearchRead>);
    if (SplitRead::can_carry(first, routing)) return read(std::in_place_type<SplitRead>);
    return read(std::in_place_type<RehearsedRead>);
  }
  const auto plain = static_cast<size_t>(std::ranges::find(requests, false, &Request::is_plain) -
                                         requests.begin());
  if (routing.has(Feature::staged_commits) && routing.coordinator.catalog() != 0) {
    // A rehearsal takes twice as many commits, but may carry more than twice as many requests.
    if (StagePlan stages(routing, requests);
        stages.requests() > 0 && 2 * stages.requests() >= plain)
      return write(std::move(stages));
  }
  plan.requests.resize(std::max<size_t>(plain, 1));
  plan.tickets.resize(plan.requests.size());
  return write();
}

}  // namespace coterie::shard
