// See calendar.h.
#include "coterie/server/state/search/query/calendar.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <span>

#include <fmt/format.h>

#include "coterie/server/state/search/words.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state::search {

namespace {

constexpr int64_t seconds_a_day = 86'400;
constexpr std::string_view weekday_names[] = {"Sunday",   "Monday", "Tuesday", "Wednesday",
                                              "Thursday", "Friday", "Saturday"};
constexpr std::string_view month_names[] = {"January",   "February", "March",    "April",
                                            "May",       "June",     "July",     "August",
                                            "September", "October",  "November", "December"};
constexpr std::string_view half_day_names[] = {"AM", "PM"};

struct TimeNumber {
  char letter;
  int64_t CalendarTime::*member;
  size_t digits;
  int64_t least, most;
};
constexpr TimeNumber time_numbers[] = {
    {'Y', &CalendarTime::year, 4, 0, 9'999}, {'m', &CalendarTime::month, 2, 1, 12},
    {'d', &CalendarTime::day, 2, 1, 31},     {'e', &CalendarTime::day, 2, 1, 31},
    {'H', &CalendarTime::hour, 2, 0, 23},    {'I', &CalendarTime::hour, 2, 1, 12},
    {'M', &CalendarTime::minute, 2, 0, 59},  {'S', &CalendarTime::second, 2, 0, 61},
    {'w', &CalendarTime::weekday, 1, 0, 6},  {'y', &CalendarTime::year, 2, 0, 99},
    {'j', &CalendarTime::day, 3, 1, 366}};

// Replaces the conversions that stand for several others.
std::string in_simple_conversions(std::string_view format) {
  constexpr std::pair<char, std::string_view> compounds[] = {
      {'F', "%Y-%m-%d"}, {'T', "%H:%M:%S"}, {'X', "%H:%M:%S"},    {'D', "%m/%d/%y"},
      {'x', "%m/%d/%y"}, {'R', "%H:%M"},    {'r', "%I:%M:%S %p"}, {'c', "%a %b %e %H:%M:%S %Y"},
      {'h', "%b"},       {'n', "\n"},       {'t', "\t"}};
  std::string simple;
  for (size_t i = 0; i < format.size(); ++i) {
    const bool converts = format[i] == '%' && i + 1 < format.size();
    const auto* compound = converts ? std::ranges::find(compounds, format[++i],
                                                        &std::pair<char, std::string_view>::first)
                                    : std::end(compounds);
    simple += compound != std::end(compounds)
                  ? compound->second
                  : format.substr(i - (converts ? 1 : 0), converts ? 2 : 1);
  }
  return simple;
}

std::string conversion_of(const CalendarTime& time, char letter) {
  const std::string_view weekday = weekday_names[time.weekday], month = month_names[time.month - 1];
  // A week of ISO 8601 belongs to the year of its Thursday.
  const int64_t from_monday = (time.weekday + 6) % 7;
  const auto thursday = [&] {
    return CalendarTime::of(static_cast<double>(time.seconds() + (3 - from_monday) * seconds_a_day))
        .value_or(time);
  };
  switch (letter) {
    case 'A':
    case 'a':
      return std::string(weekday.substr(0, letter == 'a' ? 3 : 9));
    case 'B':
    case 'b':
      return std::string(month.substr(0, letter == 'b' ? 3 : 9));
    case 'e':
      return fmt::format("{:2}", time.day);
    case 'I':
      return fmt::format("{:02}", (time.hour + 11) % 12 + 1);
    case 'j':
      return fmt::format("{:03}", time.day_of_year + 1);
    case 'y':
      return fmt::format("{:02}", time.year % 100);
    case 'p':
      return std::string(half_day_names[time.hour / 12]);
    case 's':
      return std::to_string(time.seconds());
    case 'u':
      return std::to_string(from_monday + 1);
    case 'U':
    case 'W':
      return fmt::format("{:02}",
                         (time.day_of_year + 7 - (letter == 'U' ? time.weekday : from_monday)) / 7);
    case 'V':
      return fmt::format("{:02}", thursday().day_of_year / 7 + 1);
    case 'G':
      return std::to_string(thursday().year);
    case 'z':
      return "+0000";
    case 'Z':
      return "GMT";
    case '%':
      return "%";
    default:
      break;
  }
  const auto* number = std::ranges::find(time_numbers, letter, &TimeNumber::letter);
  if (number == std::end(time_numbers)) return {'%', letter};
  return fmt::format("{:0{}}", time.*number->member, number->digits);
}

class TimeReader {
 public:
  explicit TimeReader(std::string_view text) : rest_(text) {}

  bool take(char letter) {
    if (is_blank(letter)) return skip_blanks(), true;
    return rest_.starts_with(letter) && (rest_.remove_prefix(1), true);
  }
  bool convert(char letter) {
    int64_t number = 0;
    if (letter == '%') return take('%');
    if (letter == 'a' || letter == 'A') return name(weekday_names, number);
    if (letter == 'b' || letter == 'B')
      return name(month_names, number) && (time_.month = number + 1, true);
    if (letter == 'p') return name(half_day_names, half_day_);
    if (letter == 'z') return zone();
    if (letter == 's')
      return digits(11, number) && (time_ = {.year = 1'970, .second = number}, true);
    const auto* own = std::ranges::find(time_numbers, letter, &TimeNumber::letter);
    if (own == std::end(time_numbers) || !digits(own->digits, number)) return false;
    time_.*own->member = letter == 'y' ? number + (number < 69 ? 2'000 : 1'900) : number;
    has_twelve_hours_ |= letter == 'I';
    return number >= own->least && number <= own->most;
  }
  int64_t seconds() {
    if (has_twelve_hours_) time_.hour = time_.hour % 12 + 12 * half_day_;
    return time_.seconds() - offset_;
  }

 private:
  void skip_blanks() {
    while (!rest_.empty() && is_blank(rest_[0])) rest_.remove_prefix(1);
  }
  bool digits(size_t most, int64_t& number) {
    skip_blanks();
    size_t size = 0;
    for (number = 0;
         size < std::min(most, rest_.size()) && rest_[size] >= '0' && rest_[size] <= '9'; ++size)
      number = 10 * number + (rest_[size] - '0');
    return rest_.remove_prefix(size), size > 0;
  }
  bool name(std::span<const std::string_view> names, int64_t& number) {
    for (size_t i = 0; i < names.size(); ++i) {
      for (const std::string_view form : {names[i], names[i].substr(0, 3)}) {
        if (!same_word(rest_.substr(0, form.size()), form)) continue;
        return rest_.remove_prefix(form.size()), number = static_cast<int64_t>(i), true;
      }
    }
    return false;
  }
  bool zone() {
    if (take('Z')) return true;
    const bool is_west = take('-');
    int64_t hours = 0, minutes = 0;
    if ((!is_west && !take('+')) || !digits(2, hours)) return false;
    take(':'), digits(2, minutes);
    return offset_ = (is_west ? -60 : 60) * (60 * hours + minutes), true;
  }

  std::string_view rest_;
  CalendarTime time_;
  int64_t offset_ = 0, half_day_ = 0;
  bool has_twelve_hours_ = false;
};

}  // namespace

std::optional<CalendarTime> CalendarTime::of(double seconds) {
  using namespace std::chrono;
  if (!(seconds >= -62'135'596'800 && seconds < 253'402'300'800)) return std::nullopt;
  const sys_seconds instant{std::chrono::seconds(static_cast<int64_t>(std::floor(seconds)))};
  const sys_days midnight = floor<days>(instant);
  const year_month_day date(midnight);
  const int64_t rest = (instant - midnight).count();
  return CalendarTime{static_cast<int>(date.year()),
                      static_cast<unsigned>(date.month()),
                      static_cast<unsigned>(date.day()),
                      rest / 3'600,
                      rest / 60 % 60,
                      rest % 60,
                      std::chrono::weekday(midnight).c_encoding(),
                      (midnight - sys_days(date.year() / 1 / 1)).count()};
}

int64_t CalendarTime::seconds() const {
  const std::chrono::sys_days first(std::chrono::year(static_cast<int>(year)) /
                                    static_cast<int>(month) / 1);
  return (first.time_since_epoch().count() + day - 1) * seconds_a_day + 3'600 * hour + 60 * minute +
         second;
}

std::string time_as_text(const CalendarTime& time, std::string_view format) {
  const std::string simple = in_simple_conversions(format);
  std::string text;
  for (size_t i = 0; i < simple.size(); ++i)
    simple[i] == '%' && i + 1 < simple.size() ? text += conversion_of(time, simple[++i])
                                              : text += simple[i];
  return text;
}

std::optional<int64_t> seconds_in_text(std::string_view text, std::string_view format) {
  const std::string simple = in_simple_conversions(format);
  TimeReader in(text);
  for (size_t i = 0; i < simple.size(); ++i) {
    if (simple[i] == '%' ? ++i == simple.size() || !in.convert(simple[i]) : !in.take(simple[i]))
      return std::nullopt;
  }
  return in.seconds();
}

}  // namespace coterie::state::search
