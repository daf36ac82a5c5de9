// The SQL with which a TableWriter changes one table.
//
// Records are copied as text into the temporary table coterie_stage, which takes anything. From there
// they reach the user's table either all at once, or one by one through a PL/pgSQL function that catches
// the errors which are a record's fault. Besides the cells of row_encoder.h, a staged line has the
// record's index and one of the letters below.
#pragma once

#include <string>

#include "coterie/data/pipe/postgres/table.h"

namespace coterie::pipe {

enum class StagedOp : char {
  put = 'p',
  remove = 'd',
  // A put that a later change of its key replaces. It is only tried, on the temporary table
  // coterie_trial, which has the checks of the user's table but no unique index.
  replaced_put = 'r',
};

// Names in SQL: quoted, and with their schema.
struct PostgresNames {
  std::string table;
  std::string unseen;  // the keys that were in a mirror at the latest mark, and were not put since
  std::string pipe;    // a literal
};

struct TableStatements {
  TableStatements(const TableLayout& layout, const PostgresNames& names);

  // Whether a record's outcome depends on no other record, or in an appended table only through a
  // unique index, whose violation fails a whole statement too.
  bool rows_are_independent = false;
  bool can_skip_replaced_changes = false;
  bool can_copy_directly = false;

  std::string setup;  // replaces the temporary objects
  std::string copy_to_table, copy_to_stage;
  std::string try_replaced_puts, remove_all, put_all, put_all_while_sweeping;
  // Queries for the index and the reason of each refused record.
  std::string one_by_one, one_by_one_while_sweeping;
  std::string flush, mark, sweep;
};

}  // namespace coterie::pipe
