// Records as lines of CSV (RFC 4180), in UTF-8 and with LF as the line end. A cell has the text of a string,
// nothing for null, and the JSON text of any other value. An empty string is "", which PostgreSQL's COPY tells
// from null.
#pragma once

#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/data/pipe/column.h"
#include "coterie/data/pipe/record.h"
#include "coterie/data/pipe/unfilled_columns.h"

namespace coterie::pipe {

// A spreadsheet computes text that begins with = + - or @, unless an apostrophe leads. Numbers need none.
// Such text gets an apostrophe even if it begins with some, so that unguarded() is exact.
struct FormulaGuard {
  bool is_on = true;
  bool was_needed = false;
};

// The text without the apostrophe that the guard has put in front of it, if any.
std::string_view unguarded(std::string_view text);

// Those of the source if it knows them. Otherwise those of a row, or the members that a change can have.
std::vector<std::string> csv_columns_of(const Record& record, const RowShape& shape);
// Fault::invalid: the source knows its columns, and one of `chosen` is not among them.
Result<void> check_chosen_columns(const std::vector<std::string>& chosen, const RowShape& shape);
std::string csv_header(const std::vector<std::string>& columns, FormulaGuard& guard);

// A column is a member of the record, or else of its `value` or its `fields`; `value.NAME` and `fields.NAME` are the
// latter. Fault::invalid, with the reason: the record has a member without a column, unless `may_leave_out`.
Result<std::string> csv_line(const Record& record, const std::vector<std::string>& columns,
                             bool may_leave_out, FormulaGuard& guard, UnfilledColumns& unfilled);

}  // namespace coterie::pipe
