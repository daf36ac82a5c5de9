// See moment.h.
#include "coterie/operate/backup/moment.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/date_time.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"

namespace coterie::backup {

namespace {

constexpr int64_t end_of_9999_ms = 253'402'300'799'999;
constexpr size_t unix_ms_digits = 13;  // from 2001 to 2286

}  // namespace

Result<Moment> read_moment(std::string_view text) {
  constexpr std::string_view blank = " \t\r\n", index_prefix = "index:";
  text.remove_prefix(std::min(text.find_first_not_of(blank), text.size()));
  text = text.substr(0, text.find_last_not_of(blank) + 1);
  const auto wrong = [&](std::string_view why) {
    return fail(Fault::invalid, fmt::format("\"{}\" {}", readable(text), why));
  };
  if (text.starts_with(index_prefix)) {
    COTERIE_TRY(index, read_whole_number(text.substr(index_prefix.size())));
    return Moment{.index = Index(index)};
  }
  if (const auto number = read_whole_number(text)) {
    if (std::to_string(*number).size() == unix_ms_digits)
      return Moment{.time_ms = static_cast<int64_t>(*number)};
    return wrong(
        "is no Unix time in milliseconds, which has 13 digits. For an index, write index:N");
  }
  const std::optional<WrittenTime> written = read_date_time(text);
  if (written && written->has_zone) return Moment{.time_ms = written->time.ms};
  if (written) return wrong("names no time zone: append Z for UTC, or an offset such as +01:00");
  return wrong(
      "is no point in time: write it as 2026-12-26T14:30:00+01:00, as Unix milliseconds, or as "
      "index:N");
}

std::string time_text(int64_t time_ms) {
  return utc_text({std::clamp<int64_t>(time_ms, 0, end_of_9999_ms)});
}

}  // namespace coterie::backup
