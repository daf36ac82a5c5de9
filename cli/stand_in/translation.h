// Translates Redis' directives into the settings of a node. It touches no file.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/serve/config_file.h"
#include "cli/stand_in/redis_conf.h"

namespace coterie::cli {

// The members have Redis' defaults.
struct Translation {
  Settings settings;  // those of `coterie serve`
  std::set<std::string> without_effect;
  std::vector<std::string>
      warnings;  // about stock directives that ask for something which is lacking

  std::optional<uint16_t> plaintext_port;  // beside one with TLS
  std::optional<bool> protected_mode;
  resp::RequestLimits request_limits;
  std::string users;                     // the `user` directives, as an ACL file
  bool users_have_all_channels = false;  // acl-pubsub-default

  bool saves = true, appends = false;
  bool loads_torn_end = true;  // aof-load-truncated
  std::string rdb_file = "dump.rdb", append_folder = "appendonlydir",
              append_file = "appendonly.aof";

  bool daemonizes = false, is_supervised = false;
  std::string pid_file, log_file;  // empty: there is none
};

// Coterie's own settings and parameters are directives too. An error names the directive's place.
Result<Translation> translate_directives(const Directives& directives);

}  // namespace coterie::cli
