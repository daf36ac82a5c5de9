// Finds Redis' data files in a folder, under whatever names Redis was given for them.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace coterie::cli {

// Each is a whole source for `coterie import --from`: a manifest, also in a subfolder, a single append-only
// file, or an RDB file. Manifests come first.
std::vector<std::string> redis_files_in(const std::filesystem::path& folder);

// For a folder that is given to a node. REQUIRES: `files` is not empty
std::string redis_files_text(const std::vector<std::string>& files);
inline constexpr const char* redis_files_advice =
    "Move them to another folder, and load them into the running node with `coterie import --from "
    "FOLDER`";

}  // namespace coterie::cli
