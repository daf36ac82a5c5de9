// Finds Redis' data files in a folder that is given to a node, which neither reads nor updates them.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace coterie::cli {

// What `coterie import --from` takes. Append-only data come first, since they are usually newer.
std::vector<std::string> redis_files_in(const std::filesystem::path& folder);

// REQUIRES: `files` is not empty
std::string redis_files_text(const std::vector<std::string>& files);
std::string redis_files_advice(const std::vector<std::string>& files);

}  // namespace coterie::cli
