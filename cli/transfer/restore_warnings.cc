// See restore_warnings.h.
#include "cli/transfer/restore_warnings.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

constexpr size_t undone_users_shown_max = 20;

}  // namespace

std::vector<std::string> warnings_about_chains(const StoredBackup& stored,
                                               const backup::Chain& chosen) {
  std::vector<std::string> warnings;
  const backup::Chain* of_other_cluster = nullptr;
  for (const backup::Chain& chain : stored.ends) {
    if (chain.manifest && chain.manifest->cluster != chosen.manifest->cluster)
      of_other_cluster = &chain;
    if (chain.manifest || chain.name < chosen.name) continue;
    // An empty folder is what a killed snapshot leaves, and later backups go on with the old chain.
    const bool is_empty = std::ranges::count(stored.chains, chain.name, &backup::Chain::name) == 0;
    if (is_empty && chain.name < backup::chain_name(chosen.end_ms(), 0)) continue;
    warnings.push_back(fmt::format(
        "the newer chain {} is incomplete, so {} was restored. If this backup is a copy, finish "
        "copying it and restore again",
        chain.name, chosen.name));
  }
  if (of_other_cluster == nullptr) return warnings;
  warnings.push_back(fmt::format(
      "this place also has an earlier backup of another cluster, {}, until {}. If you meant that "
      "one, restore with --chain {}",
      of_other_cluster->manifest->cluster.text(), backup::time_text(of_other_cluster->end_ms()),
      of_other_cluster->name));
  return warnings;
}

std::vector<std::string> warnings_about_users(const backup::UndoneUsers& undone) {
  std::vector<std::string> warnings;
  if (!undone.users.empty()) {
    std::string text =
        "this restore undoes later changes of users, so revoked logins may work again. Repeat "
        "these changes before clients can reach the node:";
    const size_t shown = std::min(undone.users.size(), undone_users_shown_max);
    for (size_t i = 0; i < shown; ++i) {
      const backup::UndoneUser& user = undone.users[i];
      text += fmt::format("\n    user {} {}", readable(user.name), user.change);
    }
    if (shown < undone.users.size())
      text += fmt::format("\n    and {} more, which --json lists", undone.users.size() - shown);
    warnings.push_back(std::move(text));
  }
  if (undone.problem.empty()) return warnings;
  warnings.push_back(fmt::format(
      "not all later changes of users could be read ({}). A login that was revoked later may work "
      "again: check ACL LIST",
      undone.problem));
  return warnings;
}

}  // namespace coterie::cli
