// A node's data directory as a whole, for the subcommands that must not take another folder for one.
#pragma once

#include <filesystem>
#include <string>

#include "coterie/base/result.h"

namespace coterie::cli {

// Whether a node has used this folder, or it is a copy of one that a node has used.
bool is_data_directory(const std::filesystem::path& folder);

// Whether a process has it open as its data directory.
bool is_in_use(const std::filesystem::path& folder);

// Fault::invalid: it is no data directory, and a node would replace one of its files.
Result<void> check_node_replaces_nothing(const std::filesystem::path& folder);

// Fault::invalid: `folder` has Redis' data, which somebody may expect the node in `data` to serve. Files that were
// there when that node last ran do not count, so that they keep no working node from restarting.
Result<void> check_no_redis_data(const std::filesystem::path& folder,
                                 const std::filesystem::path& data);

// Renames it to FOLDER.removed-TIME, and returns that name. Fault::io: it keeps its name.
Result<std::string> set_aside(const std::filesystem::path& folder);

}  // namespace coterie::cli
