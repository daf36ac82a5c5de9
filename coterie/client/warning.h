// How the client says that something it was given has no effect, such as an option of a URL.
#pragma once

#include <string>

namespace coterie::client {

using WarningHandler = void (*)(const std::string& text);

// For the whole process; any thread may call the handler. Null, the default: each different warning
// is printed once on standard error.
void set_warning_handler(WarningHandler handler);

// REQUIRES: `text` is one line, and shows no password
void warn(const std::string& text);

}  // namespace coterie::client
