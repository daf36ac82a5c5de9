// See functions.h.
#include "coterie/server/state/search/query/functions.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <numbers>
#include <string>

#include "coterie/base/portable_math.h"
#include "coterie/server/state/search/arguments.h"
#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/query/calendar.h"
#include "coterie/server/state/search/words.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/geohash.h"

namespace coterie::state::search {

namespace {

using Operands = Function::Operands;

bool is_text(const Datum* datum) { return datum->kind == Datum::Kind::text; }
Datum count_datum(size_t count) { return Datum::of(static_cast<double>(count)); }

// As in Redis, an empty text is 0.
std::optional<double> operand_number(const Datum* datum) {
  return is_text(datum) && datum->text.empty() ? 0 : datum->number();
}

double binary_logarithm(double number) {
  int exponent = 0;
  if (std::frexp(number, &exponent) == 0.5) return exponent - 1;
  return portable::log(number) / std::numbers::ln2;
}

template <auto function>
Result<Datum> of_number(Operands in) {
  const auto number = operand_number(in[0]);
  return Datum::of(number ? function(*number) : std::nan(""));
}

// A row that lacks a field gives a null, so that it does not fail the whole aggregation.
template <Result<Datum> (*function)(Operands), size_t texts = 1>
Result<Datum> of_texts(Operands in) {
  const Operands own = in.first(std::min(texts, in.size()));
  if (std::ranges::any_of(own, &Datum::is_null)) return Datum();
  if (!std::ranges::all_of(own, is_text))
    return refusal("ERR a function needs a text instead of a number or a list: use to_str()");
  return function(in);
}

template <std::string (*function)(std::string_view)>
Result<Datum> in_other_case(Operands in) {
  return is_text(in[0]) ? Datum::of(function(in[0]->text)) : Datum();
}

template <auto function>
Result<Datum> of_time(Operands in) {
  const auto number = operand_number(in[0]);
  const auto time = number >= 0.0 ? CalendarTime::of(*number) : std::nullopt;
  return time ? Datum::of(static_cast<double>(function(*time))) : Datum();
}

Result<Datum> length_of_text(Operands in) { return count_datum(in[0]->text.size()); }
Result<Datum> begins_with(Operands in) {
  return count_datum(in[0]->text.starts_with(in[1]->text) ? 1 : 0);
}

// memmem() takes linear time for any input.
Result<Datum> occurrences_in_text(Operands in) {
  std::string_view text = in[0]->text;
  const std::string& part = in[1]->text;
  if (part.empty()) return count_datum(text.size() + 1);
  size_t count = 0;
  for (; const void* found = memmem(text.data(), text.size(), part.data(), part.size()); ++count)
    text.remove_prefix(static_cast<size_t>(static_cast<const char*>(found) - text.data()) +
                       part.size());
  return count_datum(count);
}

Result<Datum> part_of_text(Operands in) {
  const auto offset = in[1]->number(), length = in[2]->number();
  if (!offset || !length || std::isnan(*offset) || std::isnan(*length))
    return refusal("ERR substr() takes a text and two numbers");
  const auto size = static_cast<double>(in[0]->text.size());
  const double first = std::trunc(*offset) + (*offset <= -1 ? size : 0);
  if (first < 0 || first >= size) return Datum::of(std::string_view());
  const double count =
      std::clamp(std::trunc(*length) + (*length <= -1 ? size - first : 0), 0.0, size);
  return Datum::of(
      std::string_view(in[0]->text).substr(static_cast<size_t>(first), static_cast<size_t>(count)));
}

Result<Datum> formatted(Operands in) {
  const std::string& format = in[0]->text;
  std::string text;
  size_t next = 1;
  for (size_t i = 0; i < format.size() && text.size() <= limits::expression_result_bytes; ++i) {
    if (format[i] != '%' || format[++i] == '%') {
      text += format[i];
    } else if (format[i] != 's' || next == in.size()) {
      return refusal("ERR format() takes a value for each %s, and knows only %s and %%");
    } else {
      text += in[next]->is_null() ? "(null)" : in[next]->printed();
      ++next;
    }
  }
  return Datum::of(text);
}

Result<Datum> pieces_of_text(Operands in) {
  constexpr size_t pieces_max = 1'024;  // as in Redis
  const std::string_view separators =
      in.size() > 1 ? std::string_view(in[1]->text).substr(0, 256) : ",";
  const std::string_view stripped =
      in.size() > 2 ? std::string_view(in[2]->text).substr(0, 256) : " ";
  Datum pieces{Datum::Kind::list};
  for (std::string_view rest = in[0]->text; !rest.empty() && pieces.list.size() < pieces_max;) {
    std::string_view piece = rest.substr(0, rest.find_first_of(separators));
    rest.remove_prefix(std::min(piece.size() + 1, rest.size()));
    piece.remove_prefix(std::min(piece.find_first_not_of(stripped), piece.size()));
    if (!piece.empty())
      pieces.list.emplace_back(piece.substr(0, piece.find_last_not_of(stripped) + 1));
  }
  return pieces;
}

Result<Datum> as_number(Operands in) {
  if (const auto number = operand_number(in[0])) return Datum::of(*number);
  if (in[0]->is_null()) return Datum();
  return refusal("ERR to_number() needs a number instead of " + shown(in[0]->text));
}

Result<Datum> as_text(Operands in) { return Datum::of(in[0]->printed()); }

// A place is a text with both numbers, or two operands.
std::optional<geo::Point> take_place(Operands& in) {
  if (in.empty()) return std::nullopt;
  const std::string_view text = in[0]->text;
  const size_t comma = text.find(',');
  const size_t operands = comma == text.npos ? 2 : 1;
  if (in.size() < operands) return std::nullopt;
  const auto longitude =
      operands == 2 ? in[0]->number() : parse_double(without_blanks(text.substr(0, comma)));
  const auto latitude =
      operands == 2 ? in[1]->number() : parse_double(without_blanks(text.substr(comma + 1)));
  in = in.subspan(operands);
  if (!longitude || !latitude || !geo::is_on_map({*longitude, *latitude})) return std::nullopt;
  return geo::Point{*longitude, *latitude};
}

Result<Datum> meters_between(Operands in) {
  const auto from = take_place(in), to = take_place(in);
  return Datum::of(from && to && in.empty()
                       ? std::round(100 * geo::distance_meters(*from, *to)) / 100
                       : std::nan(""));
}

Result<Datum> formatted_time(Operands in) {
  constexpr size_t format_bytes_max = 1'024;
  if (in.size() > 1 && (!is_text(in[1]) || in[1]->text.size() > format_bytes_max))
    return refusal("ERR the format of timefmt() is a text of up to 1,024 bytes");
  const auto number = operand_number(in[0]);
  const auto time = number ? CalendarTime::of(std::trunc(*number)) : std::nullopt;
  const std::string text = time ? time_as_text(*time, in.size() > 1 ? in[1]->text : "%FT%TZ") : "";
  return text.empty() ? Datum() : Datum::of(text);
}

Result<Datum> parsed_time(Operands in) {
  const auto seconds = seconds_in_text(in[0]->text, in[1]->text);
  return seconds ? Datum::of(static_cast<double>(*seconds)) : Datum();
}

int64_t beginning_of_month(const CalendarTime& time) {
  return CalendarTime{time.year, time.month}.seconds();
}

constexpr Function all_functions[] = {
    {"abs", 1, 1, of_number<[](double x) { return std::abs(x); }>},
    {"ceil", 1, 1, of_number<[](double x) { return std::ceil(x); }>},
    {"floor", 1, 1, of_number<[](double x) { return std::floor(x); }>},
    {"sqrt", 1, 1, of_number<[](double x) { return std::sqrt(x); }>},
    {"exp", 1, 1, of_number<portable::exp>},
    {"log", 1, 1, of_number<portable::log>},
    {"log2", 1, 1, of_number<binary_logarithm>},
    {"lower", 1, 1, in_other_case<lower_case>},
    {"upper", 1, 1, in_other_case<upper_case>},
    {"strlen", 1, 1, of_texts<length_of_text>},
    {"startswith", 2, 2, of_texts<begins_with, 2>},
    {"contains", 2, 2, of_texts<occurrences_in_text, 2>},
    {"substr", 3, 3, of_texts<part_of_text>},
    {"format", 1, 64, of_texts<formatted>},
    {"split", 1, 3, of_texts<pieces_of_text, 3>},
    {"to_number", 1, 1, as_number},
    {"to_str", 1, 1, as_text},
    {"case", 3, 3, nullptr},
    {"geodistance", 2, 4, meters_between},
    {"timefmt", 1, 2, formatted_time},
    {"parsetime", 2, 2, of_texts<parsed_time, 2>},
    {"minute", 1, 1, of_time<[](const CalendarTime& t) { return t.seconds() / 60 * 60; }>},
    {"hour", 1, 1, of_time<[](const CalendarTime& t) { return t.seconds() / 3'600 * 3'600; }>},
    {"day", 1, 1, of_time<[](const CalendarTime& t) { return t.seconds() / 86'400 * 86'400; }>},
    {"month", 1, 1, of_time<beginning_of_month>},
    {"year", 1, 1, of_time<[](const CalendarTime& t) { return t.year; }>},
    {"dayofweek", 1, 1, of_time<[](const CalendarTime& t) { return t.weekday; }>},
    {"dayofmonth", 1, 1, of_time<[](const CalendarTime& t) { return t.day; }>},
    {"dayofyear", 1, 1, of_time<[](const CalendarTime& t) { return t.day_of_year; }>},
    {"monthofyear", 1, 1, of_time<[](const CalendarTime& t) { return t.month - 1; }>},
};

}  // namespace

const Function* Function::named(std::string_view name) {
  const auto* found = std::ranges::find_if(
      all_functions, [&](const Function& one) { return same_word(name, one.name); });
  return found == std::end(all_functions) ? nullptr : found;
}

}  // namespace coterie::state::search
