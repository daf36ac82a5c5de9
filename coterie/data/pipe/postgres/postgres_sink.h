// A table in PostgreSQL as the sink of a pipe (docs/data/pipe-postgresql.md).
//
// The checkpoint is a row of the table coterie_pipes, and the rejected records are rows of
// coterie_rejected, both in the schema of the user's table. Each transaction begins by locking and
// comparing the pipe's row, so the transactions of one pipe never overlap.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "coterie/base/result.h"
#include "coterie/data/pipe/column.h"
#include "coterie/data/pipe/sink.h"

namespace coterie::pipe {

struct PostgresOptions {
  std::string url;  // postgresql://..., completed by libpq's environment variables and files
  // Both are taken letter for letter. Without a schema, a table "a.b" is b in the schema a, and any
  // other table is looked for on the search path.
  std::string table, schema = {};
  // Read from the first begin() on, so the source may be opened after the sink was made.
  std::shared_ptr<const RowShape> shape = std::make_shared<RowShape>();
  bool ignores_extra_columns = false;  // those of the shape that the table does not have
  bool refuses_loss = false;           // see CellFit; otherwise a loss only gets a note
  DateOrder dates = DateOrder::unknown;
  std::function<void(const std::string&)> note = {};  // tells the user what was created or changed
};

// Fault::invalid: the URL or a name is malformed. The message never quotes the URL.
Result<std::unique_ptr<Sink>> make_postgres_sink(const SinkOptions& sink, PostgresOptions options);

}  // namespace coterie::pipe
