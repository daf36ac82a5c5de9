// How the subcommands that connect to a node log in, and whom they trust.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/common/cluster_folder.h"
#include "cli/common/flags.h"
#include "coterie/client/redis_url.h"

namespace coterie::cli {

inline constexpr const char* default_cluster_folder = "./coterie-data";

// What flags say about a login. Empty: nothing.
struct GivenLogin {
  std::string prefix = "--";  // of the flags' names, such as "--from-"
  std::string user{}, password_file{}, ca_file{}, cert_file{}, key_file{};

  client::UrlContext context() const { return {.has_password = !password_file.empty()}; }
  // The nodes of one cluster (client::with_settings_of_first), with these settings in place of their
  // own. Without an authority, a node of the cluster that `coterie up` runs in the default folder is
  // verified with that cluster's. Fault::not_found: a file cannot be read. Fault::invalid: a file is
  // wrong, or the URLs disagree with each other or lack the TLS that the flags ask for.
  Result<std::vector<client::RedisUrl>> apply(const std::vector<client::RedisUrl>& given) const;
};

// --user, --password-file, and redis-cli's --cacert, --cert and --key.
class LoginFlags : public GivenLogin {
 public:
  explicit LoginFlags(Flags& flags);
  LoginFlags(const LoginFlags&) = delete;
  LoginFlags& operator=(const LoginFlags&) = delete;

  bool any_given() const;
  // The flags as a shell would take them, each after a space.
  std::string as_typed() const;
};

// Gives a part of a URL the value of a flag, unless that is empty. Warns if the URL has said otherwise.
void replace_by_flag(std::string& part, const std::string& value, const std::string& flag);

// Each takes from the URLs what a subcommand has no use for, with a warning: the database, or the
// options by which a client::Client chooses a node and gives up.
void drop_database(std::vector<client::RedisUrl>& urls);
void drop_client_options(std::vector<client::RedisUrl>& urls);

// $COTERIE_URL. Empty: it is not set.
std::string inherited_url();
// For a subcommand whose cluster the environment must not decide.
void warn_of_inherited_url(const Flags& flags);
// For a run without --url that has chosen these nodes. Fault::invalid: the user may mean another
// cluster, because $COTERIE_URL or the cluster in the default folder has none of them.
Result<void> check_default_target(const std::vector<client::RedisUrl>& chosen);
// For a run that contacts no node: see Flags::warn_unused.
void warn_of_connection_flags(const Flags& flags, std::string_view when);

// The exit code for an error of GivenLogin::apply.
int exit_code_for_login(const Error& error);

// The nodes of a cluster that `coterie up` has started, with the TLS settings and the password that
// it has recorded, except those that are `given`. Only loopback addresses count, because anybody
// may have written the record.
std::vector<client::RedisUrl> urls_of(const ClusterRecord& record, const GivenLogin& given = {});
// Of those in the default folder, the ones that are running.
std::vector<client::RedisUrl> running_local_nodes(const GivenLogin& given = {});

// What to do about an error from a node, in parentheses after a space; empty: the error says it.
std::string login_advice(const Error& error);

}  // namespace coterie::cli
