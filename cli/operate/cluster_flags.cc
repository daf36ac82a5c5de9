// See cluster_flags.h.
#include "cli/operate/cluster_flags.h"

#include <cstdio>
#include <cstdlib>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/exit_codes.h"
#include "coterie/client/node_view.h"
#include "coterie/server/state/data/drains.h"

namespace coterie::cli {

// Adds --url before the login's flags are added, so that it comes first in the help.
Flags& ClusterFlags::with_url(Flags& flags) {
  const std::string help = fmt::format(
      "any node of the cluster: redis://[[USER]:PASSWORD@]HOST:PORT, or rediss:// for TLS; "
      "separate several with commas; without this flag, {}a cluster that `coterie up` started in "
      "this folder is preferred",
      use_ == Use::recipe ? "$COTERIE_URL or else " : "");
  flags.repeated("--url", "URL", addresses_, help);
  return flags;
}

ClusterFlags::ClusterFlags(Flags& flags, Use use)
    : flags_(flags), use_(use), login_(with_url(flags)) {
  if (use == Use::recipe) {
    flags.text("--zone", "ZONE", zone_, "prefer the nodes of this zone");
    flags.on("--no-discovery", no_discovery_,
             "use only the given URLs, as when the nodes are behind a proxy");
  }
  flags.on("--json", json_, "print the result as JSON");
}

std::string ClusterFlags::address() const { return fmt::format("{}", fmt::join(addresses_, ",")); }

Result<std::vector<client::RedisUrl>> ClusterFlags::urls() const {
  const bool is_given = flags_.given("--url");
  const char* variable = use_ == Use::recipe && !is_given ? std::getenv("COTERIE_URL") : nullptr;
  const bool is_inherited = variable != nullptr && *variable != '\0';
  std::vector<client::RedisUrl> urls;
  if (!is_given && !is_inherited) urls = running_local_nodes();
  if (urls.empty()) {
    for (const std::string& text : is_inherited ? std::vector<std::string>{variable} : addresses_) {
      const auto some = client::parse_redis_urls(text);
      if (!some)
        return fail(Fault::invalid,
                    (is_inherited ? "$COTERIE_URL: " : "--url: ") + some.error().message);
      urls.insert(urls.end(), some->begin(), some->end());
    }
    if (urls.empty()) return fail(Fault::invalid, "--url: give the URL of one node");
  }
  for (client::RedisUrl& url : urls) {
    url.use_tls |= urls.front().use_tls;
    COTERIE_TRY(with_login, login_.apply(url));
    url = std::move(with_login);
  }
  return urls;
}

Result<client::RedisUrl> ClusterFlags::url() const {
  COTERIE_TRY(all, urls());
  return all.front();
}

Result<client::Client> ClusterFlags::client() const {
  COTERIE_TRY(all, urls());
  return client(std::move(all));
}

Result<client::Client> ClusterFlags::client(std::vector<client::RedisUrl> urls) const {
  if (const auto valid = state::check_zone_name(zone_); !valid && !zone_.empty())
    return fail(Fault::invalid, "--zone: " + valid.error().message);
  return client::Client::create({.urls = std::move(urls),
                                 .zone = zone_,
                                 .discover = !no_discovery_,
                                 .one_cluster = use_ == Use::administration});
}

Result<void> check_one_cluster(const std::vector<client::RedisUrl>& urls) {
  if (urls.size() < 2) return {};
  std::string cluster, address;
  for (const client::RedisUrl& url : urls) {
    const Result<client::NodeView> node =
        client::ask_node(url.login().empty() ? urls.front().at(url) : url, seconds(2));
    if (!node || node->cluster.empty()) continue;
    if (!cluster.empty() && node->cluster != cluster) {
      return fail(Fault::refused, fmt::format("{} and {} are in different clusters: name "
                                              "only nodes of the one that you want to change",
                                              address, url.address()));
    }
    cluster = node->cluster;
    address = url.address();
  }
  return {};
}

int exit_code_for(Fault fault) {
  switch (fault) {
    case Fault::refused:
      return exit_no;
    case Fault::invalid:
    case Fault::corrupt:
      return exit_data;
    case Fault::not_found:
      return exit_no_input;
    case Fault::timed_out:
    case Fault::outcome_unknown:
      return exit_try_later;
    case Fault::no_space:
      return exit_cannot_create;
    case Fault::io:
      return exit_input_output;
  }
  return exit_software;
}

int report_failure(std::string_view who, const Error& error, bool json, int exit_code) {
  fmt::print(stderr, "{}: {}\n", who, error.message);
  if (json) {
    const boost::json::object report{{"error", error.message}, {"fault", fault_name(error.fault)}};
    fmt::print("{}\n", boost::json::serialize(report));
  }
  return exit_code;
}

}  // namespace coterie::cli
