// See restore_losses.h.
#include "cli/transfer/restore_losses.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/operate/backup/merged_groups.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::cli {

namespace {
constexpr int64_t moment_tolerance_ms = 5'000;
}

std::vector<std::string> losses_of_newer_chains(const StoredBackup& stored,
                                                const backup::Chain& chosen) {
  std::vector<std::string> losses;
  for (const backup::Chain& chain : stored.ends) {
    if (chain.manifest || chain.name < chosen.name) continue;
    // An empty folder is what a killed snapshot leaves, and later backups go on with the old chain.
    const bool is_empty = std::ranges::count(stored.chains, chain.name, &backup::Chain::name) == 0;
    if (is_empty && chain.name < backup::chain_name(chosen.end_ms(), 0)) continue;
    losses.push_back(fmt::format(
        "the newer chain {} is incomplete, as after an interrupted backup or an unfinished copy of "
        "this place, so the data are only those of {}",
        chain.name, backup::time_text(chosen.end_ms())));
  }
  return losses;
}

std::vector<std::string> losses_of_moment(const backup::PartHeader& snapshot,
                                          const backup::Moment& moment, int64_t until_ms,
                                          const std::optional<backup::StandbyMoment>& standby) {
  std::vector<std::string> losses;
  if (!snapshot.left_out.empty())
    losses.push_back("this backup was taken " + left_out_text(snapshot));
  if (moment.time_ms > until_ms + moment_tolerance_ms) {
    losses.push_back(
        "a sharded cluster is restored to the last round of its backup before --at, which leaves "
        "out any writes after " +
        backup::time_text(until_ms));
  }
  if (standby && !standby->is_whole) {
    losses.emplace_back(
        "this is the backup of a standby that had no whole copy of its primary at that moment, so "
        "some keys are older than others, or missing");
  } else if (standby && moment.time_ms > standby->until_ms + moment_tolerance_ms) {
    losses.push_back("this is the backup of a standby, which at --at lacked the writes after " +
                     backup::time_text(standby->until_ms));
  }
  return losses;
}

std::vector<std::string> losses_of_replay(const backup::Replayed& replayed,
                                          const backup::Moment& moment, int64_t end_ms,
                                          WallTime now) {
  std::vector<std::string> losses = losses_of_moment(replayed.snapshot, moment, replayed.until_ms,
                                                     backup::standby_moment_of(replayed.state));
  if (replayed.shards != nullptr && replayed.state.data().feeds != nullptr &&
      backup::lacks_an_outbox(*replayed.shards, replayed.snapshot)) {
    losses.emplace_back(
        "feeds are restored without their entries, because a group was left out or had no slots, "
        "so their readers must start again from a view");
  }
  if (end_ms - now.ms > moment_tolerance_ms) {
    losses.push_back(fmt::format(
        "this machine's clock is {} s behind the end of the backup. New fencing tokens are derived "
        "from it, so unless it is right, they may repeat those of the old cluster",
        (end_ms - now.ms) / 1'000));
  }
  return losses;
}

}  // namespace coterie::cli
