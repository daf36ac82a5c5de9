// See date_time.h.
#include "coterie/base/text/date_time.h"

#include <chrono>
#include <ctime>

namespace coterie {

namespace {

// Takes exactly `width` characters off the front, since strptime() alone would let digits be missing.
bool take_field(std::string_view& text, size_t width, const char* format, std::tm& parts) {
  const std::string field(text.substr(0, width));
  if (field.size() < width || field.contains(' ')) return false;
  if (::strptime(field.c_str(), format, &parts) != field.c_str() + width) return false;
  text.remove_prefix(width);
  return true;
}

bool take_one_of(std::string_view& text, std::string_view characters) {
  if (text.empty() || !characters.contains(text[0])) return false;
  text.remove_prefix(1);
  return true;
}

}  // namespace

std::string utc_text(WallTime time, DateTimeLayout layout) {
  const std::chrono::sys_time<std::chrono::milliseconds> moment{std::chrono::milliseconds(time.ms)};
  const auto midnight = std::chrono::floor<std::chrono::days>(moment);
  const std::chrono::year_month_day date(midnight);
  const auto ms = static_cast<int>((moment - midnight).count());
  return fmt::format(layout, static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                     static_cast<unsigned>(date.day()), ms / 3'600'000, ms / 60'000 % 60,
                     ms / 1'000 % 60, ms % 1'000);
}

std::optional<WrittenTime> read_date_time(std::string_view text) {
  constexpr std::string_view digits = "0123456789";
  std::tm parts{}, zone{};
  if (!take_field(text, 10, "%F", parts) || !take_one_of(text, "Tt ")) return std::nullopt;
  const int day = parts.tm_mday;
  int64_t ms = ::timegm(&parts) * 1'000;  // which turns February 30 into a day of March
  if (parts.tm_mday != day || !take_field(text, 5, "%R", parts)) return std::nullopt;
  if (take_field(text, 3, ":%S", parts) && parts.tm_sec > 60) return std::nullopt;
  ms += (parts.tm_hour * 3'600 + parts.tm_min * 60 + parts.tm_sec) * int64_t{1'000};
  if (text.size() > 1 && digits.contains(text[1]) && take_one_of(text, ".,")) {
    for (int64_t unit = 100; !text.empty() && digits.contains(text[0]); unit /= 10) {
      ms += unit * (text[0] - '0');
      text.remove_prefix(1);
    }
  }
  if (text.empty()) return WrittenTime{{ms}, false};
  take_one_of(text, " ");
  if (text == "Z" || text == "z" || text == "UTC") return WrittenTime{{ms}, true};
  const int64_t sign = text.starts_with('-') ? -1 : 1;
  const char* const format = text.size() == 6 ? "%R" : text.size() == 5 ? "%H%M" : "%H";
  if (!take_one_of(text, "+-") || text.size() < 2 || !take_field(text, text.size(), format, zone))
    return std::nullopt;
  return WrittenTime{{ms - sign * (zone.tm_hour * 60 + zone.tm_min) * 60'000}, true};
}

}  // namespace coterie
