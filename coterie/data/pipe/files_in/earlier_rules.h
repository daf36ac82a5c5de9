// New rows can change how a column is read, but the sink keeps what earlier runs have written. So a
// position records the rules, and the next run compares them with its own.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "coterie/data/pipe/files_in/csv_column.h"

namespace coterie::pipe {

// One letter for each column.
std::string letters_of_rules(const CsvColumns& columns);

// Adds a note for each column whose rule has changed. Fault::invalid: the same text would become
// another number or another day than it has so far.
Result<void> compare_with_stored_rules(const CsvColumns& columns, std::string_view letters,
                                       std::set<std::string>& notes);

// For a position without letters, whose writer decided for each file alone, and rewrote the numbers of
// a column if half of its cells were numbers. `of_file` has surveyed the rows that it read from a file.
void compare_with_rules_of_file(CsvColumns& columns, CsvColumns& of_file, const CsvOptions& options,
                                std::set<std::string>& notes);

}  // namespace coterie::pipe
