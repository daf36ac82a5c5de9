// The options of a node that concern users: --aclfile, --reset-default-user and --renamed-commands
// (docs/secure/users.md).
#pragma once

#include "cli/serve/serve_options.h"

namespace coterie::cli {

inline constexpr size_t acl_file_bytes_max = 16u << 20;
inline constexpr size_t reset_label_bytes_max = 64;

// The value of --renamed-commands, as the cluster stores it. Each command must exist, in Coterie or in Redis.
Result<std::string> checked_renamings(std::string_view list);

// Reads and checks the ACL file. Fault::not_found: it cannot be read.
Result<void> parse_user_options(const ServeSettings& settings, server::ServeOptions& options);

}  // namespace coterie::cli
