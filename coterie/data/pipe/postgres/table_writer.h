// Applies records to one table, inside the caller's transaction.
//
// The result is always that of applying the records one by one, in their order, and leaving out those
// that PostgreSQL refuses. So it does not depend on where batches begin. Where a few statements for the
// whole batch give that same result, they are tried first.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "coterie/data/pipe/postgres/row_encoder.h"
#include "coterie/data/pipe/postgres/statements.h"

namespace coterie::pipe {

// After an error, the transaction must be abandoned, and the writer with it.
class TableWriter {
 public:
  // The connection and the options outlive the writer.
  TableWriter(PostgresConnection& connection, TableLayout layout, PostgresNames names,
              const PostgresOptions& options);
  TableWriter(const TableWriter&) = delete;
  TableWriter& operator=(const TableWriter&) = delete;

  const TableDescription& description() const { return layout_.description(); }

  // Called first, and once.
  Result<void> set_up();
  // As Sink::write().
  Result<std::vector<Refusal>> write(std::span<const Record> records);
  // The commit has emptied the temporary tables.
  void committed() { stage_is_empty_ = true; }

 private:
  struct Line {
    size_t index;       // of its record
    size_t begin, end;  // in cells_
    StagedOp op;
  };

  void add_line(const Record& record, size_t index, std::vector<Refusal>& refusals);
  Result<void> apply_lines(std::span<const Record> records, std::vector<Refusal>& refusals);
  // Whether a few statements for all lines are equivalent. Then it also marks replaced changes.
  bool prepare_all_at_once(std::span<const Record> records);
  bool has_line(StagedOp op) const;
  std::string statements_for_all() const;
  // False: a record is at fault, and the statements have changed nothing.
  Result<bool> attempt(const std::string& statements, std::string_view copy_text = {});
  const std::string& copy_text(bool for_stage);
  Result<void> apply_to_whole_table(Op op);
  Result<void> find_out_whether_sweeping();

  PostgresConnection& connection_;
  TableLayout layout_;
  PostgresNames names_;
  TableStatements statements_;
  RowEncoder encoder_;

  std::vector<Line> lines_;
  std::string cells_, copy_text_;
  bool stage_is_empty_ = true;
  bool sweeping_ = false;          // the pipe has unseen keys
  bool expects_new_keys_ = false;  // a backfill of an empty table is under way
};

}  // namespace coterie::pipe
