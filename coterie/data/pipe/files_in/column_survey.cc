// See column_survey.h.
#include "coterie/data/pipe/files_in/column_survey.h"

#include "coterie/base/text/written_text.h"
#include "coterie/data/pipe/files_in/cell_notation.h"

namespace coterie::pipe {

namespace {

void count_cell(ColumnSurvey::Cells& cells, std::string_view cell, uint64_t line) {
  if (cells.count++ > 0) return;
  cells.first = cell.substr(0, 100);
  cells.first_line = line;
}

void count_number(ColumnSurvey& survey, size_t mark, const CellNumber& number,
                  std::string_view cell, uint64_t line) {
  if (!number.is_integer) ++survey.fractions[mark];
  if (!number.group_separator.empty()) count_cell(survey.grouped[mark], cell, line);
  // PostgreSQL keeps neither an exponent nor the sign of zero.
  const bool has_exponent =
      !number.is_integer && (cell.find('e') != cell.npos || cell.find('E') != cell.npos);
  const bool is_minus_zero = cell[0] == '-' && cell.find_first_not_of("-0.") == cell.npos;
  if (number.json != cell || has_exponent || is_minus_zero)
    count_cell(survey.respelled[mark], cell, line);
}

void count_if_date(ColumnSurvey& survey, std::string_view cell, uint64_t line) {
  const bool by_year = date_in_cell(cell, DateOrder::unknown).has_value();
  const bool by_day = !by_year && date_in_cell(cell, DateOrder::day_first);
  const bool by_month = !by_year && date_in_cell(cell, DateOrder::month_first);
  if (!by_year && !by_day && !by_month) return;
  ++survey.dates;
  if (by_year) ++survey.year_first;
  if (by_day) ++survey.day_first;
  if (by_month) ++survey.month_first;
  if (cell.size() != 10 || cell[4] != '-') count_cell(survey.local_dates, cell, line);
}

}  // namespace

void ColumnSurvey::add(std::string_view cell, uint64_t line) {
  ++filled;
  if ((cell[0] | 0x20) >= 'a' && (cell[0] | 0x20) <= 'z') {  // most text needs no closer look
    const std::string word = booleans + 1 == filled ? in_lower_case(cell.substr(0, 6)) : "";
    if (word == "true" || word == "false") ++booleans;
    if (booleans == filled && word != cell) count_cell(capitals, cell, line);
    return count_cell(other, cell, line);
  }
  const std::optional<CellNumber> by_point = number_in_cell(cell, '.');
  const bool has_point = cell.find('.') != cell.npos, has_comma = cell.find(',') != cell.npos;
  const std::optional<CellNumber> by_comma =
      has_point || has_comma ? number_in_cell(cell, ',') : by_point;
  if (has_point && !by_point && is_ipv4_address(cell)) ++addresses;
  if (by_point) count_number(*this, point, *by_point, cell, line);
  if (by_comma) count_number(*this, comma, *by_comma, cell, line);
  if (by_point && by_point->is_integer && cell[0] != '-' && cell.size() % 4 == 3 &&
      (has_comma || cell.size() == 3))
    ++triples;
  if (by_point && by_comma) {
    if (has_point || has_comma) return count_cell(ambiguous[has_point ? point : comma], cell, line);
    ++(by_point->group_separator == " " ? spaced : plain);
  } else if (by_comma && !has_comma) {
    ++dotted;
  } else if (by_point || by_comma) {
    count_cell(certain[by_point ? point : comma], cell, line);
  } else if (is_code_cell(cell)) {
    ++codes;
  } else {
    count_cell(other, cell, line);
    count_if_date(*this, cell, line);
  }
}

uint64_t ColumnSurvey::possible_numbers() const {
  return plain + spaced + dotted + certain[point].count + certain[comma].count +
         ambiguous[point].count + ambiguous[comma].count;
}

bool ColumnSurvey::is_mostly_numbers() const {
  return 2 * addresses < filled && codes == 0 && 2 * possible_numbers() >= filled;
}

void ColumnSurvey::merge(const ColumnSurvey& more, const std::string& file) {
  using S = ColumnSurvey;
  for (const auto count :
       {&S::filled, &S::booleans, &S::codes, &S::plain, &S::spaced, &S::dotted, &S::addresses,
        &S::triples, &S::dates, &S::year_first, &S::day_first, &S::month_first})
    this->*count += more.*count;
  const auto join = [&](Cells& all, const Cells& some) {
    if (all.count == 0 && some.count > 0) all = {0, some.first_line, some.first, file};
    all.count += some.count;
  };
  for (const auto cells : {&S::capitals, &S::local_dates, &S::other})
    join(this->*cells, more.*cells);
  for (const size_t mark : {point, comma}) {
    fractions[mark] += more.fractions[mark];
    for (const auto cells : {&S::certain, &S::ambiguous, &S::grouped, &S::respelled})
      join((this->*cells)[mark], (more.*cells)[mark]);
  }
  mixes_marks |= more.certain[point].count > 0 && more.certain[comma].count > 0;
  mixes_dates |= more.year_first > 0 && more.year_first < more.dates;
}

}  // namespace coterie::pipe
