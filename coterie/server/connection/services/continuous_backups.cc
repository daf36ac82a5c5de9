// See continuous_backups.h.
#include "coterie/server/connection/services/continuous_backups.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

// A continuous backup records its time every minute, and may need as long to give up a silent node.
constexpr Duration backup_silence_max = seconds(150);

std::vector<std::string> question_about_backups() { return {"coterie", "backup", "continuous"}; }

std::string continuous_backup_here(const Services& services) {
  for (const auto& [id, client] : services.clients().all()) {
    if (client->info().backup_use == ClientInfo::BackupUse::continuous && !client->closed())
      return fmt::format("from {} at node {}", client->info().remote, services.node());
  }
  return {};
}

}  // namespace

std::optional<std::string> find_continuous_backup(Services& services, Client& client) {
  if (services.view().catalog()->has(Feature::sharded_backups)) return "";
  std::string here = continuous_backup_here(services);
  // Every backup records its time after its first round.
  const int64_t taken_ms = services.cluster_settings().backups.taken_ms;
  if (!here.empty() || taken_ms == 0) return here;
  const auto answers = services.other_nodes().inquire(client, question_about_backups());
  if (!answers) return std::nullopt;
  for (const std::string& answer : *answers) {
    if (!answer.empty()) return readable(answer);
  }
  if (answers->size() + 1 >= services.nodes() ||
      services.now().wall.ms - taken_ms > backup_silence_max.ms())
    return "";
  return fmt::format(
      "to a node that does not answer, if there is one (a backup has run in the last {} s)",
      backup_silence_max.ms() / 1'000);
}

std::optional<std::string> answer_about_backups(const Services& services,
                                                const std::vector<std::string>& words) {
  if (words != question_about_backups()) return std::nullopt;
  return continuous_backup_here(services);
}

}  // namespace coterie::server
