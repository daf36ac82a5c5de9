// Times as texts, for the functions of FT.AGGREGATE. They are in UTC and in English whatever the locale or the C
// library, because replicas must agree. The conversions are those of strftime().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace coterie::state::search {

struct CalendarTime {
  static std::optional<CalendarTime> of(
      double seconds);  // since 1970. None: not of the years 1 to 9999
  int64_t seconds() const;

  int64_t year = 1900, month = 1, day = 1, hour = 0, minute = 0, second = 0;
  int64_t weekday = 0,
          day_of_year = 0;  // Sunday and the first of January are 0. seconds() ignores them
};

std::string time_as_text(const CalendarTime& time, std::string_view format);
// None: the text does not begin with a time of that format.
std::optional<int64_t> seconds_in_text(std::string_view text, std::string_view format);

}  // namespace coterie::state::search
