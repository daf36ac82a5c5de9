// A moment as text in UTC. <fmt/chrono.h> would do the same, but clang 22 cannot compile that
// header of fmt 10. Debian 13 has both.
#pragma once

#include <ctime>
#include <string>

namespace coterie::os {

// `format` is that of strftime, for a text of up to 63 bytes.
std::string utc_text(std::time_t moment, const char* format);

}  // namespace coterie::os
