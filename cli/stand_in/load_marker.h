// The file FOLDER.loaded beside Redis' files says that a stand-in has taken them over. They are never
// updated, so a stand-in that has lost its folder must not load them again.
#pragma once

#include <filesystem>
#include <string>

#include "coterie/base/result.h"

namespace coterie::cli {

// Fault::corrupt: `source` was loaded into `folder` before, and has not changed since.
Result<void> check_not_loaded_before(const std::string& source,
                                     const std::filesystem::path& folder);
// Does nothing if there is a marker and not `replaces`, or if the disk is full.
void mark_as_loaded(const std::string& source, const std::filesystem::path& folder, bool replaces);

}  // namespace coterie::cli
