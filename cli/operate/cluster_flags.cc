// See cluster_flags.h.
#include "cli/operate/cluster_flags.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "coterie/client/node_view.h"
#include "coterie/client/warning.h"
#include "coterie/server/state/data/drains.h"

namespace coterie::cli {

namespace {

// A child may change its folder. It gets the name of a password file, and never its content.
void export_url(std::vector<client::RedisUrl> urls) {
  std::vector<std::string> texts;
  texts.reserve(urls.size());
  for (client::RedisUrl& url : urls) {
    if (!url.password_file.empty()) url.password.clear();
    for (std::string* file : {&url.password_file, &url.ca_file, &url.cert_file, &url.key_file}) {
      std::error_code error;
      const bool can_be_read_again =
          std::filesystem::is_regular_file(*file, error) && *file != "/dev/stdin";
      *file = can_be_read_again ? std::filesystem::absolute(*file, error).string() : "";
    }
    texts.push_back(url.text_with_password());
  }
  ::setenv("COTERIE_URL", fmt::format("{}", fmt::join(texts, ",")).c_str(), 1);
}

}  // namespace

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

Result<std::vector<client::RedisUrl>> ClusterFlags::urls() const {
  if (!urls_) urls_.emplace(read_urls());
  return *urls_;
}

Result<std::vector<client::RedisUrl>> ClusterFlags::read_urls() const {
  const bool is_given = flags_.given("--url");
  const std::string variable = use_ == Use::recipe && !is_given ? inherited_url() : "";
  const bool is_inherited = !variable.empty();
  if (use_ != Use::recipe) warn_of_inherited_url(flags_);
  std::vector<client::RedisUrl> urls;
  if (!is_given && !is_inherited) urls = running_local_nodes(login_);
  if (urls.empty()) {
    for (const std::string& text : is_inherited ? std::vector<std::string>{variable} : addresses_) {
      const auto some = client::parse_redis_urls(text, login_.context());
      if (!some)
        return fail(Fault::invalid,
                    (is_inherited ? "$COTERIE_URL: " : "--url: ") + some.error().message);
      urls.insert(urls.end(), some->begin(), some->end());
    }
    if (urls.empty()) return fail(Fault::invalid, "--url: give the URL of one node");
  }
  if (!is_given && !is_inherited) {
    const Result<void> certain = check_default_target(urls);
    if (!certain && harmful_) return std::unexpected(certain.error());
    if (!certain) client::warn(certain.error().message);
  }
  if (use_ == Use::importing && std::ranges::any_of(urls, &client::RedisUrl::database))
    return fail(Fault::invalid, "--url: each key stays in its database: leave out the number");
  if (use_ != Use::recipe) {
    drop_database(urls);
    drop_client_options(urls);
  }
  client::RedisUrl& first = urls.front();
  replace_by_flag(first.zone, zone_, "--zone");
  if (no_discovery_ && std::exchange(first.discover, false).value_or(false))
    client::warn("--no-discovery replaces what the URL says");
  return login_.apply(urls);
}

Result<client::Client> ClusterFlags::client() const {
  COTERIE_TRY(all, urls());
  if (flags_.given("--url") && inherited_url().empty()) export_url(all);
  return client(std::move(all));
}

Result<client::Client> ClusterFlags::client(std::vector<client::RedisUrl> urls) const {
  if (const auto valid = state::check_zone_name(zone_); !valid && !zone_.empty())
    return fail(Fault::invalid, "--zone: " + valid.error().message);
  return client::Client::create({.urls = std::move(urls), .one_cluster = use_ != Use::recipe});
}

Result<void> check_one_cluster(const std::vector<client::RedisUrl>& urls) {
  if (urls.size() < 2) return {};
  std::string cluster, address;
  for (const client::RedisUrl& url : urls) {
    const Result<client::NodeView> node = client::ask_node(url, seconds(2));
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
