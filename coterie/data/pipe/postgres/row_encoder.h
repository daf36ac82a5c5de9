// Turns records into lines of COPY's text format. A line has one cell for each column of the table,
// and then one for each column with a default, which says whether the record lacks that field.
#pragma once

#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/postgres/table.h"
#include "coterie/data/pipe/record.h"
#include "coterie/data/pipe/unfilled_columns.h"

namespace coterie::pipe {

// An index entry has at most 2,704 bytes. Whether a longer key fits depends on its compression.
inline constexpr size_t postgres_key_bytes_max = 2'600;

class RowEncoder {
 public:
  // Both outlive the encoder.
  RowEncoder(const TableLayout& layout, const PostgresOptions& options);

  // Appends the cells of a row or a put, without a line end. An error is the reason why the table
  // cannot take the record, and leaves `line` as it was.
  Result<void> append_row(std::string& line, const Record& record);
  // The same for a line that has nothing but the key. After an error, no row can have this key.
  Result<void> append_key(std::string& line, std::string_view key);
  // After a batch.
  void tell_of_unfilled_columns() { unfilled_.tell(options_.note); }

 private:
  Result<void> check_fit(const TableColumn& column, std::string_view text);
  Result<void> find_fields(const Record& record);
  void match_fields(std::span<const JsonMember> members);
  Result<void> append_cell(std::string& line, size_t column, const Record& record);
  Result<void> append_key_cell(std::string& line, std::string_view key);
  Result<void> append_json_cell(std::string& line, const TableColumn& column, std::string_view json,
                                const Record& record);
  Result<void> append_text_cell(std::string& line, const TableColumn& column,
                                std::string_view text);

  const TableLayout& layout_;
  const PostgresOptions& options_;
  bool has_fields_, keeps_whole_values_;
  std::vector<std::string_view> fields_;  // by column, of the current record; empty: it lacks it
  UnfilledColumns unfilled_;
  std::set<std::pair<const TableColumn*, std::string_view>> told_effects_;
};

}  // namespace coterie::pipe
