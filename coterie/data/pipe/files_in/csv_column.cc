// See csv_column.h.
#include "coterie/data/pipe/files_in/csv_column.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/data/pipe/files_in/cell_notation.h"
#include "coterie/data/pipe/record.h"

namespace coterie::pipe {

namespace {

size_t mark_index_of(CellRule rule) {
  return rule == CellRule::decimal_comma ? ColumnSurvey::comma : ColumnSurvey::point;
}

// Chooses the rule of one column.
struct RuleChooser {
  const CsvColumn& column;
  const CsvOptions& options;
  std::array<bool, 2> marks;  // which decimal marks some column certainly has
  std::vector<std::string>& notes;
  const ColumnSurvey& survey = column.survey;

  Result<CellRule> choose() const {
    const ColumnKind declared =
        options.declared ? options.declared(column.name) : ColumnKind::empty;
    if (survey.filled == 0) return CellRule::empty;
    if (column.is_verbatim || declared == ColumnKind::text) return CellRule::text;
    // Such a table takes no text, so it refuses the cells that are left over.
    if (declared == ColumnKind::number) {
      COTERIE_TRY(rule, numbers_rule());
      return announced(rule);
    }
    if (column.is_in_part && declared != ColumnKind::date) return rule_that_changes_no_cell();
    if (declared == ColumnKind::date || (survey.dates == survey.filled && !survey.mixes_dates))
      return dates_rule();
    if (survey.booleans == survey.filled) {
      tell("is read as true and false", survey.capitals, "--text");
      return CellRule::boolean;
    }
    return survey.is_mostly_numbers() ? numbers_if_all_are() : CellRule::text;
  }

  CellRule rule_that_changes_no_cell() const {
    constexpr size_t point = ColumnSurvey::point;
    if (survey.booleans == survey.filled && survey.capitals.count == 0) return CellRule::boolean;
    if (survey.dates == survey.filled && survey.local_dates.count == 0) return CellRule::year_first;
    const uint64_t numbers =
        survey.plain + survey.certain[point].count + survey.ambiguous[point].count;
    if (numbers < survey.filled || survey.respelled[point].count > 0) return CellRule::text;
    if (survey.plain == survey.filled) return CellRule::plain_number;
    return column.name == options.key_column ? CellRule::text : CellRule::decimal_point;
  }

  // Says nothing if there are no such cells.
  void tell(std::string_view what, const ColumnSurvey::Cells& cells, std::string_view flag) const {
    if (cells.count == 0) return;
    notes.push_back(fmt::format("{}: column '{}' {}: line {} has '{}' (see {})", cells.first_file,
                                readable(column.name), what, cells.first_line,
                                readable(cells.first, 40), flag));
  }

  Result<CellRule> numbers_if_all_are() const {
    if (survey.other.count > 0) {
      tell("is text, because not every cell is a number", survey.other, "--null");
      return CellRule::text;
    }
    if (survey.may_be_lists() && options.decimal_mark == 0) {
      tell("is text, because its cells may be lists", survey.certain[ColumnSurvey::point],
           "--decimal");
      return CellRule::text;
    }
    COTERIE_TRY(rule, numbers_rule());
    const size_t mark = mark_index_of(rule);
    if (rule != CellRule::either_mark && survey.certain[1 - mark].count > 0) {
      tell("is text, because of another decimal mark", survey.certain[1 - mark], "--decimal");
      return CellRule::text;
    }
    // As numbers, the keys 1.1 and 1.10 would be the same.
    const bool may_be_names =
        survey.fractions[mark] > 0 ? column.name == options.key_column : survey.spaced > 0;
    if (may_be_names || (survey.dotted > 0 && rule == CellRule::decimal_point))
      return CellRule::text;
    return announced(rule);
  }

  CellRule announced(CellRule rule) const {
    const size_t mark = mark_index_of(rule);
    if (rule == CellRule::either_mark) {
      tell("is read with the decimal mark of each file", survey.certain[ColumnSurvey::comma],
           "--text");
    } else if (rule == CellRule::decimal_comma && survey.fractions[mark] > 0) {
      tell(survey.grouped[mark].count > 0 ? "is read with decimal commas and thousands separators"
                                          : "is read with decimal commas",
           survey.respelled[mark], "--text");
    } else if (survey.grouped[mark].count > 0) {
      tell("is read with thousands separators", survey.grouped[mark], "--text");
    } else {
      tell("is read as numbers, whose spelling may change", survey.respelled[mark], "--text");
    }
    return rule;
  }

  Result<CellRule> numbers_rule() const {
    constexpr CellRule point = CellRule::decimal_point, comma = CellRule::decimal_comma;
    if (survey.plain + survey.spaced == survey.possible_numbers()) return CellRule::plain_number;
    if (options.decimal_mark != 0) return options.decimal_mark == '.' ? point : comma;
    const auto& [points, commas] = survey.certain;
    const auto& [with_point, with_comma] = survey.ambiguous;
    const std::string advice = fmt::format(
        "say which is meant with --decimal point or --decimal comma, or keep the column as text "
        "with "
        "--text '{}'",
        readable(column.name));
    if (points.count > 0 && commas.count > 0) {
      if (!survey.mixes_marks && with_point.count + with_comma.count == 0)
        return CellRule::either_mark;
      return fail(
          Fault::invalid,
          fmt::format("{}: line {} has {} and line {}{} has {} in the same column: {}",
                      points.first_file, points.first_line, points.first, commas.first_line,
                      commas.first_file == points.first_file ? "" : " of " + commas.first_file,
                      commas.first, advice));
    }
    if (points.count + commas.count > 0) return points.count > 0 ? point : comma;
    const auto [has_points, has_commas] = marks;
    // Spreadsheets write semicolons in countries where the point separates thousands.
    const bool has_semicolons = column.is_between_semicolons;
    if (has_points && !has_commas) return point;
    if (has_commas && !has_points && (has_semicolons || with_point.count == 0)) return comma;
    if (with_comma.count == 0 && (with_point.count == 0 || (!has_semicolons && !has_commas)))
      return point;
    const ColumnSurvey::Cells& example = with_comma.count > 0 ? with_comma : with_point;
    return fail(Fault::invalid,
                fmt::format("{}: line {}: {} may have a decimal mark or a thousands separator: {}",
                            example.first_file, example.first_line, example.first, advice));
  }

  CellRule dates_rule() const {
    const uint64_t year_last = survey.dates - survey.year_first;
    const bool by_day = survey.day_first == year_last && options.dates != DateOrder::month_first;
    const bool by_month = survey.month_first == year_last && options.dates != DateOrder::day_first;
    if (year_last > 0 && by_day == by_month) {
      tell("is text, because its dates may begin with the day or the month", survey.local_dates,
           "--dates");
      return CellRule::text;
    }
    const char* const first = year_last == 0 ? "year" : by_day ? "day" : "month";
    tell(fmt::format("is read as dates that begin with the {}", first), survey.local_dates,
         "--text");
    return year_last == 0 ? CellRule::year_first
           : by_day       ? CellRule::day_first
                          : CellRule::month_first;
  }
};

}  // namespace

ColumnKind CsvColumn::kind() const {
  switch (rule) {
    case CellRule::empty:
      return ColumnKind::empty;
    case CellRule::text:
      return ColumnKind::text;
    case CellRule::boolean:
      return ColumnKind::boolean;
    case CellRule::year_first:
    case CellRule::day_first:
    case CellRule::month_first:
      return ColumnKind::date;
    case CellRule::either_mark:
      return ColumnKind::number;
    case CellRule::plain_number:
    case CellRule::decimal_point:
    case CellRule::decimal_comma:
      break;
  }
  return survey.fractions[mark_index_of(rule)] > 0 ? ColumnKind::number : ColumnKind::integer;
}

void CsvColumn::append_value(std::string& json, std::string_view cell) const {
  const ColumnKind type = kind();
  if (type == ColumnKind::boolean) {
    json += (cell[0] | 0x20) == 't' ? "true" : "false";
  } else if (type == ColumnKind::integer || type == ColumnKind::number) {
    auto number = number_in_cell(cell, rule == CellRule::decimal_comma ? ',' : '.');
    if (!number && rule == CellRule::either_mark) number = number_in_cell(cell, ',');
    if (!number) return append_json_bytes(json, cell);
    json += number->json;
  } else if (type == ColumnKind::date && (cell.size() != 10 || cell[4] != '-')) {
    auto date = date_in_cell(cell, DateOrder::unknown);
    if (!date)
      date = date_in_cell(
          cell, rule == CellRule::day_first ? DateOrder::day_first : DateOrder::month_first);
    if (!date) return append_json_bytes(json, cell);
    json += fmt::format("\"{:04}-{:02}-{:02}\"", static_cast<int>(date->year()),
                        static_cast<unsigned>(date->month()), static_cast<unsigned>(date->day()));
  } else {
    append_json_bytes(json, cell);
  }
}

CsvColumn& CsvColumns::named(const std::string& name) {
  const auto [entry, is_new] = indexes_.try_emplace(name, columns_.size());
  if (is_new) columns_.push_back({name});
  return columns_[entry->second];
}

Result<void> CsvColumns::decide(const CsvOptions& options, std::vector<std::string>& notes) {
  std::array<bool, 2> marks = {};
  for (const CsvColumn& column : columns_) {
    const ColumnSurvey& survey = column.survey;
    if (column.is_verbatim || !survey.is_mostly_numbers() || survey.may_be_lists()) continue;
    for (const size_t mark : {ColumnSurvey::point, ColumnSurvey::comma})
      marks[mark] |= survey.certain[mark].count > 0;
  }
  for (CsvColumn& column : columns_) {
    const RuleChooser chooser{column, options, marks, notes};
    COTERIE_TRY(rule, chooser.choose());
    column.rule = rule;
  }
  return {};
}

}  // namespace coterie::pipe
