// `coterie stand-in --write-config`: turns a stand-in's settings into a file for `coterie serve --config`.
#pragma once

#include <filesystem>

#include "cli/stand_in/translation.h"
#include "coterie/base/result.h"

namespace coterie::cli {

// The users of `user` directives go into an ACL file beside it. Only the owner can read both, and neither may
// exist. It prints what a node cannot take over. REQUIRES: the current folder is that of `dir`
Result<void> write_node_config(const Translation& translation, const std::filesystem::path& path);

}  // namespace coterie::cli
