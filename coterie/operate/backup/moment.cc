// See moment.h.
#include "coterie/operate/backup/moment.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"

namespace coterie::backup {

namespace {

constexpr int64_t ms_per_day = 86'400'000;
constexpr int64_t end_of_9999_ms = 253'402'300'799'999;
constexpr size_t unix_ms_digits = 13;  // from 2001 to 2286

// Takes the fields of a time off its front. The first failure is latched.
struct TimeFields {
  std::string_view rest;
  bool ok = true;

  bool at_digit() const { return !rest.empty() && rest[0] >= '0' && rest[0] <= '9'; }
  bool skip(std::string_view one_of) {
    if (rest.empty() || one_of.find(rest[0]) == one_of.npos) return false;
    rest.remove_prefix(1);
    return true;
  }
  void expect(std::string_view one_of) { ok = skip(one_of) && ok; }
  int number(int digits, int most) {
    int value = 0;
    for (; digits > 0 && at_digit(); --digits, rest.remove_prefix(1))
      value = value * 10 + (rest[0] - '0');
    ok = ok && digits == 0 && value <= most;
    return value;
  }
};

// Up to the zone, as if it were UTC.
int64_t take_local_ms(TimeFields& in) {
  const std::chrono::year year(in.number(4, 9999));
  in.expect("-");
  const std::chrono::month month(static_cast<unsigned>(in.number(2, 12)));
  in.expect("-");
  const std::chrono::day day(static_cast<unsigned>(in.number(2, 31)));
  const std::chrono::year_month_day date(year, month, day);
  in.expect("Tt ");
  int64_t second = in.number(2, 23) * int64_t{3'600};
  in.expect(":");
  second += in.number(2, 59) * int64_t{60};
  if (in.skip(":")) second += in.number(2, 60);
  int64_t ms = second * 1'000;
  if (in.skip(".,")) {
    in.ok = in.ok && in.at_digit();
    for (int64_t unit = 100; in.at_digit(); unit /= 10) ms += unit * in.number(1, 9);
  }
  in.ok = in.ok && date.ok();
  return in.ok ? std::chrono::sys_days(date).time_since_epoch().count() * ms_per_day + ms : 0;
}

int64_t take_zone_ms(TimeFields& in) {
  in.skip(" ");
  if (in.rest == "Z" || in.rest == "z" || in.rest == "UTC") return 0;
  const int64_t sign = in.rest.starts_with('-') ? -1 : 1;
  in.expect("+-");
  int64_t minutes = in.number(2, 23) * int64_t{60};
  if (in.skip(":") || !in.rest.empty()) minutes += in.number(2, 59);
  in.ok = in.ok && in.rest.empty();
  return sign * minutes * 60'000;
}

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
  TimeFields in{text};
  const int64_t local_ms = take_local_ms(in);
  if (in.ok && in.rest.empty())
    return wrong("names no time zone: append Z for UTC, or an offset such as +01:00");
  const int64_t zone_ms = take_zone_ms(in);
  if (in.ok) return Moment{.time_ms = local_ms - zone_ms};
  return wrong(
      "is no point in time: write it as 2026-12-26T14:30:00+01:00, as Unix milliseconds, or as "
      "index:N");
}

std::string time_text(int64_t time_ms) {
  time_ms = std::clamp<int64_t>(time_ms, 0, end_of_9999_ms);
  const std::chrono::year_month_day date{
      std::chrono::sys_days(std::chrono::days(time_ms / ms_per_day))};
  const int64_t ms = time_ms % ms_per_day;
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     ms / 3'600'000, ms / 60'000 % 60, ms / 1'000 % 60, ms % 1'000);
}

}  // namespace coterie::backup
