// What a single cell of a CSV file may mean. base/text/written_number.h does not serve here: it guesses each
// number's decimal mark, and reads it into a double, which would lose digits.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/data/pipe/column.h"

namespace coterie::pipe {

struct CellNumber {
  std::string json;
  bool is_integer = true;
  std::string_view group_separator = {};
};

std::optional<CellNumber> number_in_cell(std::string_view text, char decimal_mark);
// With DateOrder::unknown, the year must come first.
std::optional<std::chrono::year_month_day> date_in_cell(std::string_view text, DateOrder order);
// Nothing but digits, perhaps after a plus.
bool is_code_cell(std::string_view text);
bool is_ipv4_address(std::string_view text);

// Whether the cell is a number or a date, in any notation.
bool looks_like_data(std::string_view cell);
// Whether it is a usual word for a missing value, such as NA.
bool looks_like_null(std::string_view cell);

}  // namespace coterie::pipe
