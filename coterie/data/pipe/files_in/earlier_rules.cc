// See earlier_rules.h.
#include "coterie/data/pipe/files_in/earlier_rules.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::pipe {

namespace {

constexpr std::string_view reload_advice =
    "To read all rows alike, load the files into a new destination";

std::string_view name_of_rule(CellRule rule) {
  switch (rule) {
    case CellRule::boolean:
      return "true and false";
    case CellRule::plain_number:
    case CellRule::either_mark:
      return "numbers";
    case CellRule::decimal_point:
      return "numbers with decimal points";
    case CellRule::decimal_comma:
      return "numbers with decimal commas";
    case CellRule::year_first:
      return "dates";
    case CellRule::day_first:
      return "dates that begin with the day";
    case CellRule::month_first:
      return "dates that begin with the month";
    case CellRule::empty:
    case CellRule::text:
      break;
  }
  return "text";
}

// Whether the column's rule makes the same of every cell that was read by `earlier`.
bool keeps_rule(const CsvColumn& column, CellRule earlier) {
  const ColumnKind kind = column.kind();
  if (earlier == column.rule || earlier == CellRule::empty) return true;
  if (earlier == CellRule::year_first) return kind == ColumnKind::date;
  if (earlier == CellRule::plain_number)
    return kind == ColumnKind::integer || kind == ColumnKind::number;
  return column.rule == CellRule::either_mark &&
         (earlier == CellRule::decimal_point || earlier == CellRule::decimal_comma);
}

std::string change_of_rule(const CsvColumn& column, CellRule earlier, std::string_view verb) {
  return fmt::format("column '{}' is read as {}, but earlier runs {} it as {}. {}",
                     readable(column.name), name_of_rule(column.rule), verb, name_of_rule(earlier),
                     reload_advice);
}

}  // namespace

std::string letters_of_rules(const CsvColumns& columns) {
  std::string letters;
  for (const CsvColumn& column : columns.all()) letters += static_cast<char>(column.rule);
  return letters;
}

Result<void> compare_with_stored_rules(const CsvColumns& columns, std::string_view letters,
                                       std::set<std::string>& notes) {
  for (size_t i = 0; i < std::min(letters.size(), columns.all().size()); ++i) {
    const CsvColumn& column = columns.all()[i];
    const auto earlier = static_cast<CellRule>(letters[i]);
    if (keeps_rule(column, earlier)) continue;
    const std::string change = change_of_rule(column, earlier, "read");
    const std::set<CellRule> both = {earlier, column.rule};
    if (both == std::set{CellRule::decimal_point, CellRule::decimal_comma})
      return fail(Fault::invalid, change + ", or keep the earlier reading with --decimal");
    if (both == std::set{CellRule::day_first, CellRule::month_first})
      return fail(Fault::invalid, change + ", or keep the earlier reading with --dates");
    notes.insert(change);
  }
  return {};
}

void compare_with_rules_of_file(CsvColumns& columns, CsvColumns& of_file, const CsvOptions& options,
                                std::set<std::string>& notes) {
  CsvOptions earlier = options;
  earlier.key_column.clear();
  earlier.declared = [&](const std::string& name) {
    const ColumnSurvey& survey = of_file.named(name).survey;
    const bool was_rewritten =
        survey.is_mostly_numbers() && survey.respelled[0].count + survey.respelled[1].count > 0;
    const ColumnKind declared = options.declared ? options.declared(name) : ColumnKind::empty;
    return was_rewritten                  ? ColumnKind::number
           : declared == ColumnKind::text ? ColumnKind::empty
                                          : declared;
  };
  if (std::vector<std::string> unsaid; !of_file.decide(earlier, unsaid)) {
    notes.insert(fmt::format("earlier runs may have used another decimal mark. {}", reload_advice));
    return;
  }
  for (const CsvColumn& then : of_file.all()) {
    if (const CsvColumn& column = columns.named(then.name); !keeps_rule(column, then.rule))
      notes.insert(change_of_rule(column, then.rule, "may have read"));
  }
}

}  // namespace coterie::pipe
