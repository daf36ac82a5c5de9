// See cell_fit.h.
#include "coterie/data/pipe/postgres/cell_fit.h"

#include <algorithm>

#include "coterie/base/text/written_text.h"

namespace coterie::pipe {

namespace {

constexpr CellFit respelled_cell = {"cannot keep the spelling of"};

bool has_only_digits(std::string_view text) {
  return std::ranges::all_of(text, [](char byte) { return byte >= '0' && byte <= '9'; });
}

CellFit fit_of_number(const TableColumn& column, bool is_key, std::string_view written) {
  std::string_view text = without_blanks(written);
  const bool has_blanks = text.size() < written.size(), has_plus = text.starts_with('+');
  if (has_plus || text.starts_with('-')) text.remove_prefix(1);
  if (text.empty() || (text[0] != '.' && !has_only_digits(text.substr(0, 1)))) return {};
  const std::string_view whole = text.substr(0, text.find('.'));
  const std::string_view fraction = text.substr(std::min(whole.size() + 1, text.size()));
  if (!has_only_digits(whole) || !has_only_digits(fraction)) return respelled_cell;  // 12E45, 0x1F
  if (whole.size() > 1 && whole[0] == '0') return {"drops the leading zeros of", true};
  if (has_plus && fraction.empty()) return {"drops the plus of", true};
  const size_t places = fraction.find_last_not_of('0') + 1;
  if (column.family == TableColumn::Family::integer) {
    if (places > 0) return {"has no room for the fraction of", true};
    return has_blanks || whole != text ? respelled_cell : CellFit();
  }
  if (column.scale && places > *column.scale) return {"rounds", is_key};
  if (is_key && !fraction.empty() && fraction.size() != column.scale)
    return {"ignores trailing zeros in keys such as", places > 0 && places < fraction.size()};
  if (column.base_type != "numeric" &&
      whole.size() + places > (column.base_type == "real" ? 6u : 15u))
    return {"may round"};
  return has_blanks || has_plus || text.ends_with('.') ? respelled_cell : CellFit();
}

CellFit fit_of_date(const TableColumn& column, std::string_view text) {
  const size_t colon = text.find(':');
  const std::string_view time = colon == text.npos || colon < 2 ? "" : text.substr(colon - 2);
  if (column.base_type == "date") {
    if (time.substr(0, time.find_first_of("+-")).find_first_of("123456789") != time.npos)
      return {"drops the time of", true};
    return text.size() == 10 && text[4] == '-' ? CellFit() : respelled_cell;
  }
  const bool drops_zone =
      column.base_type.ends_with("without time zone") && time.find_first_of("+-Z") != time.npos;
  return {drops_zone ? "ignores the zone of" : ""};
}

}  // namespace

CellFit fit_of_cell(const TableColumn& column, bool is_key, std::string_view text) {
  using Family = TableColumn::Family;
  if (column.family == Family::integer || column.family == Family::number)
    return fit_of_number(column, is_key, text);
  if (column.family == Family::date) return fit_of_date(column, text);
  return column.family == Family::boolean && text != "true" && text != "false" ? respelled_cell
                                                                               : CellFit();
}

}  // namespace coterie::pipe
