// Finds planted bugs that belong in patches. See rules.h.
#include <algorithm>

#include "tests/tidy/rules.h"

namespace coterie::tidy {

namespace {

// Beginnings of paths below coterie/server.
constexpr std::string_view places_of_hooks[] = {
    // Consensus
    "raft/", "node/group/", "node/messages/roster.", "node/control/control_",
    "node/replica/read_leases.", "node/replica/successor_vote.", "node/replica/witness.",
    "shard/groups/group_quiescence.", "shard/groups/node_heartbeats.", "shard/groups/reconciler.",
    // Durability
    "log/", "journal/", "node/replica/snapshotter.", "node/snapshots/snapshots.",
    "node/eventual/backlog.", "node/tiering/value_files.", "node/tiering/value_store.",
    // Commits
    "node/requests/session.", "node/replica/proposal_queue.", "shard/router/coordinator.",
    "shard/router/resolver.", "shard/router/pending_commits.", "shard/router/parallel_commit.",
    "shard/router/two_phase_commit.", "state/group_executor_locks.",
    "state/group_executor_parallel_commit."};

bool may_have_hooks(const std::string& path) {
  return path.starts_with("coterie/base/mutant") ||
         std::ranges::any_of(places_of_hooks, [&](std::string_view place) {
           return path.starts_with("coterie/server/" + std::string(place));
         });
}

}  // namespace

std::vector<Finding> check_hooks(const std::vector<SourceFile>& tree) {
  std::vector<Finding> findings;
  for (const SourceFile& file : tree) {
    for (size_t i = 0; i < file.code.size(); ++i) {
      if (file.code[i].find("COTERIE_MUTANT(") != std::string::npos && !may_have_hooks(file.path))
        findings.push_back(
            {file.path, i + 1, "make this bug a patch, with tests/mutants/edit_bugs"});
    }
  }
  return findings;
}

}  // namespace coterie::tidy
