// See leader.h.
#include "cli/common/leader.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "coterie/os/process.h"

namespace coterie::cli {

namespace {

Result<client::NodeView> ask_for_running_leader(const std::vector<client::RedisUrl>& entries) {
  COTERIE_TRY(view, client::ask_cluster(entries, seconds(1)));
  const client::NodeView* leader = view.leader ? view.find(*view.leader) : nullptr;
  const auto leads_as_witness = [&](const client::NodeView& member) {
    return member.id == leader->id && member.witness;
  };
  // For a moment after its death, the others still name it.
  if (leader != nullptr && (leader->alive || !leader->refusal.empty()) &&
      std::ranges::none_of(leader->members, leads_as_witness))
    return *leader;
  return fail(Fault::not_found,
              "a majority of the nodes does not agree on a leader: see `coterie status`");
}

}  // namespace

Result<client::NodeView> find_running_leader(const std::vector<client::RedisUrl>& entries,
                                             Duration patience) {
  const Instant deadline = os::monotonic_now() + patience;
  while (true) {
    Result<client::NodeView> leader = ask_for_running_leader(entries);
    if (leader || leader.error().fault == Fault::refused || os::monotonic_now() >= deadline)
      return leader;
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

}  // namespace coterie::cli
