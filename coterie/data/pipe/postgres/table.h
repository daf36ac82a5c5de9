// What PostgreSQL's catalog says about the user's table, and which part of a record goes into which of
// its columns.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/data/pipe/postgres/connection.h"
#include "coterie/data/pipe/postgres/postgres_sink.h"

namespace coterie::pipe {

struct TableColumn {
  // The types for which a value needs more than being written as text.
  enum class Family : uint8_t { text, json, bytes, integer, number, boolean, date, array, other };

  std::string name;
  // Without a domain or a length, because an explicit cast to varchar(5) would cut a longer value,
  // whereas the assignment to the column refuses it.
  std::string base_type = "text";
  Family family = Family::text;
  std::string default_value = {};    // an expression; empty: there is none
  bool default_is_computed = false;  // such as now() or a sequence
  bool is_always_identity = false;
  bool is_not_null = false;
  bool is_unique = false;            // by itself, and in a way that ON CONFLICT can use
  std::optional<size_t> scale = {};  // the digits after the point to which a number is rounded

  bool operator==(const TableColumn&) const = default;
};

struct TableDescription {
  std::vector<TableColumn> columns;  // without the generated ones
  bool has_side_effects = false;     // triggers, foreign keys, rules, row security or partitions
  size_t unique_indexes = 0;         // and exclusion constraints
  std::string version = {};          // changes with the types, the indexes and the constraints

  bool operator==(const TableDescription&) const = default;
};

// Once for each connection, before describe_table().
Result<void> prepare_describing_tables(PostgresConnection& connection);
// `table` is quoted and has its schema. Fault::invalid: it is a view, for example, or unlogged.
Result<TableDescription> describe_table(PostgresConnection& connection, const std::string& table);

// The statement that creates the table. Fault::invalid: the source's columns do not fit into one.
Result<std::string> create_table_statement(const std::string& table, const SinkOptions& sink,
                                           const PostgresOptions& options);

class TableLayout {
 public:
  enum class Role : uint8_t { field, key, type, value, revision, expires };

  // Fault::invalid: no record could be stored as the user intends; the message says what to change.
  static Result<TableLayout> of(TableDescription description, const SinkOptions& sink,
                                const PostgresOptions& options);

  // For a source of files, before it has decided how to read its columns.
  static DeclaredKinds kinds_in(TableDescription description);

  const TableDescription& description() const { return description_; }
  const std::vector<TableColumn>& columns() const { return description_.columns; }
  Role role(size_t column) const { return roles_[column]; }
  bool has(Role role) const;
  std::optional<size_t> key() const { return key_; }  // none: rows are appended

  // The column with this name. Failing that, the only one whose name differs from it in nothing but
  // letter case, in spaces or dashes for underscores, or in what lies beyond 63 bytes.
  std::optional<size_t> column_named(const std::string& field) const;

 private:
  explicit TableLayout(TableDescription description);

  Result<void> find_key(const SinkOptions& sink);
  Result<void> check_source_columns(const PostgresOptions& options) const;

  TableDescription description_;
  std::vector<Role> roles_;
  std::optional<size_t> key_;
  std::unordered_map<std::string, std::optional<size_t>> by_name_, by_loose_name_;
};

}  // namespace coterie::pipe
