// A snapshot by itself, in a pipe or a file, where a chain would be in an ObjectStore.
#pragma once

#include <memory>
#include <string>

#include "coterie/operate/object_store/object_store.h"

namespace coterie::backup {

// If standard output is a file, finish() syncs it. REQUIRES: SIGPIPE is ignored
std::unique_ptr<object_store::ObjectWriter> standard_output();

// Whether `from` is "-", for standard input, or names something that is no directory.
bool is_stream(const std::string& from);
Result<std::unique_ptr<object_store::ObjectReader>> open_stream(const std::string& from);

}  // namespace coterie::backup
