// Reads the manifest, which lists the parts of Redis' append-only data (docs/formats/aof.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::importer {

// The names of the files to load, in that order. There is at least one, and none has a folder in it.
// The bytes may be anything. Errors are Fault::corrupt, and continue the sentence "The file ...".
Result<std::vector<std::string>> files_in_manifest(std::string_view bytes);

}  // namespace coterie::importer
