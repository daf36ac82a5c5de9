// See claim_watch.h.
#include "coterie/server/serve/claim_watch.h"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/date_time.h"
#include "coterie/os/files.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/net/peers/awaited.h"
#include "coterie/server/node/group/force_new_cluster.h"
#include "coterie/server/serve/security/protection_record.h"

namespace coterie::server {

namespace {

// A member dials a missing peer at least this often: see PeerLimits.
constexpr Duration longest_pause_of_dialler = seconds(3);
constexpr Duration claim_look_interval = milliseconds(500);

Result<world::HostPort> own_peer_address(const ServeOptions& options) {
  if (options.cluster.empty()) return world::parse_host_port(options.default_peer_address);
  return options.cluster.at(options.node);
}

bool is_file_of_node(const std::filesystem::path& path) {
  const std::string name = path.filename(), extension = path.extension();
  const size_t digits_end = name.find_first_not_of("0123456789", 1);
  const bool is_of_group =
      name.starts_with('g') && digits_end > 1 && digits_end != name.npos && name[digits_end] == '-';
  return is_of_group || store::is_log_file(name) || name == node::history_file ||
         name == node::roster_file || name == node::shard_map_file || name == safeguards_file ||
         extension == ".values" || extension == ".eventual" || name.starts_with("shared.journal") ||
         path.stem() == "eventual";
}

}  // namespace

Duration claim_patience_of(const ServeOptions& options) {
  const Result<world::HostPort> own = own_peer_address(options);
  if (options.join || options.cluster.size() > 1 || !own) return {};
  const bool may_be_dialled =
      !world::is_loopback(own->host) || world::is_awaited(options.node, own->port);
  return may_be_dialled ? longest_pause_of_dialler : Duration();
}

ClaimWatch::ClaimWatch(world::NetWorld& world, const node::Group& control, const Logins& logins,
                       const ServeOptions& options)
    : world_(world), control_(control), logins_(logins), options_(options) {
  if (options.cluster.empty() && !options.join) look();
  if (!options.awaits_cluster || control.belongs_to()) return;
  world.log(world::LogLevel::warning,
            fmt::format("this node is empty and set up for peers, so it may be a member that has "
                        "lost its disk. It waits for its cluster. To create a new one instead, "
                        "start it once with --cluster {}={}",
                        options.node, options.cluster.at(options.node).text()));
}

void ClaimWatch::look() {
  const Result<world::HostPort> own = own_peer_address(options_);
  if (!own || !control_.may_be_claimed()) return;
  // A port that believes everybody would be a way around the users.
  const bool may_have_users = logins_.has_users() || (control_.is_enrolled() && logins_.starting());
  const bool is_guarded = !options_.password.empty() || !options_.peers_may_be_remote;
  if ((!may_have_users || is_guarded) && world::is_awaited(options_.node, own->port) &&
      world_.network().listen_at(options_.default_peer_address))
    return;
  timer_ = world_.call_at(world_.now().monotonic + claim_look_interval, [this] { look(); });
}

// The identity goes first: what a crash leaves without it is never taken for a cluster.
Result<std::string> set_files_aside(const std::string& data) {
  namespace fs = std::filesystem;
  const fs::path aside =
      data + "/set-aside-" + utc_text({std::time(nullptr) * 1'000}, without_separators);
  std::error_code error;
  std::vector<fs::path> files;
  for (fs::directory_iterator entry(data, error), end; !error && entry != end;
       entry.increment(error)) {
    const bool is_first = entry->path().filename() == store::identity_file;
    if (is_file_of_node(entry->path()))
      files.insert(is_first ? files.begin() : files.end(), entry->path());
  }
  if (!error && !fs::create_directory(aside, data, error) && !error)
    error = std::make_error_code(std::errc::file_exists);
  for (const fs::path& file : files) {
    if (!error) fs::rename(file, aside / file.filename(), error);
  }
  for (const std::string& folder : {aside.string(), data}) {
    if (!error) error.assign(os::sync_folder(folder), std::generic_category());
  }
  if (!error) return aside.string();
  return fail(Fault::io, fmt::format("its files cannot be moved to {}: {}. Start it with an empty "
                                     "--data and --join",
                                     aside.string(), error.message()));
}

}  // namespace coterie::server
