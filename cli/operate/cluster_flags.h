// What the subcommands that work on a running cluster have in common: their flags, and how they end
// after an error.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/flags.h"
#include "cli/common/login_flags.h"
#include "coterie/base/result.h"
#include "coterie/client/client.h"

namespace coterie::cli {

// --url, --json and the LoginFlags.
class ClusterFlags {
 public:
  enum class Use {
    // Adds --zone and --no-discovery, and takes $COTERIE_URL if --url is missing.
    recipe,
    // The environment never decides which cluster is changed, and client() stays with one. A database
    // in the URL gets a warning.
    administration,
    // The same, but a database is refused: the keys would not arrive where it says.
    importing,
  };

  explicit ClusterFlags(Flags& flags, Use use = Use::recipe);

  // Whether this run can do harm at the wrong cluster. If so, a default that is in doubt is an error
  // (check_default_target), and otherwise a warning. Only listings and dry runs are harmless.
  // REQUIRES: urls() was not called yet
  void set_harmful(bool harmful) { harmful_ = harmful; }

  // After parsing: the nodes to ask, with their login. If none is named, a cluster that `coterie up`
  // has started in the default folder is preferred. Errors as GivenLogin::apply; Fault::invalid also
  // for a wrong --url. exit_code_for_login() gives their exit code.
  Result<std::vector<client::RedisUrl>> urls() const;
  // A client for them, which has sent nothing yet. Errors as urls(). The first form passes --url and the
  // other flags on to children as $COTERIE_URL, unless that is set: call it before starting threads.
  Result<client::Client> client() const;
  Result<client::Client> client(std::vector<client::RedisUrl> urls) const;
  bool json() const { return json_; }

 private:
  Flags& with_url(Flags& flags);
  Result<std::vector<client::RedisUrl>> read_urls() const;

  const Flags& flags_;
  Use use_;
  std::vector<std::string> addresses_{"redis://127.0.0.1:7379"};
  LoginFlags login_;
  std::string zone_;
  bool no_discovery_ = false, json_ = false;
  bool harmful_ = true;
  // Read once, because the password may come through a pipe.
  mutable std::optional<Result<std::vector<client::RedisUrl>>> urls_;
};

// Call it before a change, which would go to whichever node answers first. Fault::refused: two of the
// nodes say that they are in different clusters. Those that do not say are left out.
Result<void> check_one_cluster(const std::vector<client::RedisUrl>& urls);

// The exit code for a fault, where the subcommand knows no better one.
int exit_code_for(Fault fault);

// Prints the error on standard error in the name of `who` ("coterie backup"), and with `json` also
// as {"error": ..., "fault": ...} on standard output. Returns `exit_code`.
int report_failure(std::string_view who, const Error& error, bool json, int exit_code);
inline int report_failure(std::string_view who, const Error& error, bool json) {
  return report_failure(who, error, json, exit_code_for(error.fault));
}

}  // namespace coterie::cli
