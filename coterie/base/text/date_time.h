// Dates and times as text, after RFC 3339. Search has its own calendar, since replicas must agree.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "coterie/base/time.h"

namespace coterie {

inline constexpr std::string_view to_the_millisecond = "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z",
                                  to_the_second = "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}",
                                  without_separators = "{:04}{:02}{:02}T{:02}{:02}{:02}Z";

// `layout` is given the year, month, day, hour, minute, second and millisecond.
using DateTimeLayout = fmt::format_string<int, unsigned, unsigned, int, int, int, int>;
std::string utc_text(WallTime time, DateTimeLayout layout = to_the_millisecond);

struct WrittenTime {
  WallTime time;
  bool has_zone = false;  // without one, it is read as UTC
};
// Also with a space for the T, without seconds, and with zones such as +01, -0530 and UTC.
std::optional<WrittenTime> read_date_time(std::string_view text);

}  // namespace coterie
