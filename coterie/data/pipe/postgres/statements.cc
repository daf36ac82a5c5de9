// See statements.h. In all statements, t is the user's table and s is a staged line.
#include "coterie/data/pipe/postgres/statements.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/data/pipe/postgres/sql_text.h"

namespace coterie::pipe {

namespace {

// Each attempt is a subtransaction, and those are costly, so an attempt takes twice as many lines as the
// one before it. After a failure, the lines before the failed one are repeated, and then that line is
// tried alone. No line is applied more than three times.
constexpr std::string_view one_by_one_body = R"sql(
#variable_conflict use_column
DECLARE
  lines pg_temp.coterie_stage[] := ARRAY(SELECT l FROM pg_temp.coterie_stage l ORDER BY l.number);
  s pg_temp.coterie_stage;
  first int := 1;
  size int := 2;
  reached int;
BEGIN
  WHILE first <= cardinality(lines) LOOP
    BEGIN
      FOR i IN first .. least(first + size - 1, cardinality(lines)) LOOP
        reached := i;
        s := lines[i];
        {apply}
      END LOOP;
      first := first + size;
      size := least(2 * size, 512);
    EXCEPTION
      WHEN sequence_generator_limit_exceeded THEN RAISE;
      WHEN {faults} THEN
        IF size > 1 THEN
          size := greatest(reached - first, 1);
        ELSE
          refused := s.number;
          reason := left(SQLERRM, 1000);
          {after_refusal}
          RETURN NEXT;
          first := first + 1;
        END IF;
    END;
  END LOOP;
END)sql";

// The last one comes from the user's triggers.
constexpr std::string_view faults_of_records =
    "data_exception OR integrity_constraint_violation OR program_limit_exceeded OR raise_exception";

constexpr std::string_view remove_after_refusal = R"sql(
          IF s.op <> 'd' THEN
            BEGIN
              {remove};
            EXCEPTION
              WHEN data_exception THEN NULL;  -- the key itself is at fault, so it has no row
              WHEN {faults} THEN reason := reason || '; its old row stays: ' || left(SQLERRM, 1000);
            END;
          END IF;)sql";

constexpr std::string_view create_trial_table = R"sql(
CREATE TEMP TABLE coterie_trial (LIKE {} INCLUDING CONSTRAINTS INCLUDING GENERATED INCLUDING INDEXES)
  ON COMMIT DELETE ROWS;
DO $$ DECLARE trial regclass := 'pg_temp.coterie_trial'; name text; BEGIN
  FOR name IN SELECT conname FROM pg_constraint WHERE conrelid = trial AND contype IN ('p', 'u') LOOP
    EXECUTE format('ALTER TABLE %s DROP CONSTRAINT %I', trial, name);
  END LOOP;
  FOR name IN SELECT indexrelid::regclass FROM pg_index WHERE indrelid = trial AND indisunique LOOP
    EXECUTE 'DROP INDEX ' || name;
  END LOOP;
END $$;)sql";

class StatementParts {
 public:
  StatementParts(const TableLayout& layout, const PostgresNames& names) : names_(names) {
    const std::vector<TableColumn>& columns = layout.columns();
    const auto cell = [&](size_t i) { return fmt::format("s.c{}::{}", i, columns[i].base_type); };
    if (const std::optional<size_t> index = layout.key()) {
      key = sql_name(columns[*index].name);
      staged_key = cell(*index);
    }
    std::string flags;
    for (size_t i = 0; i < columns.size(); ++i) {
      const TableColumn& column = columns[i];
      const std::string name = sql_name(column.name);
      const char* const comma = i == 0 ? "" : ", ";
      stage_columns += fmt::format("c{} text, ", i);
      column_list += comma + name;
      if (i != layout.key() && !column.is_always_identity)
        updates_.push_back(fmt::format("{0} = excluded.{0}", name));
      if (column.default_value.empty()) {
        values_ += comma + cell(i);
        continue;
      }
      flags += fmt::format("lacks{} boolean, ", i);
      std::string fill = fmt::format("({})::{}", column.default_value, column.base_type);
      // A serial number or a time of creation must not change with each update.
      if (column.default_is_computed && !key.empty()) {
        fill = fmt::format("coalesce((SELECT o.{}::{} FROM {} o WHERE o.{} = {}), {})", name,
                           column.base_type, names.table, key, staged_key, fill);
      }
      values_ += fmt::format("{}CASE WHEN s.lacks{} THEN {} ELSE {} END", comma, i, fill, cell(i));
    }
    stage_columns += flags + "number int, op \"char\"";
    if (updates_.empty()) updates_.push_back(fmt::format("{0} = excluded.{0}", key));
  }

  // `from` is empty inside the function, where s is a variable.
  std::string insert(std::string_view table, std::string_view from) const {
    return fmt::format("INSERT INTO {} AS t ({}) OVERRIDING SYSTEM VALUE SELECT {} {}", table,
                       column_list, values_, from);
  }

  std::string put(std::string_view from) const {
    if (key.empty()) return insert(names_.table, from);
    return fmt::format("{} ON CONFLICT ({}) DO UPDATE SET {}", insert(names_.table, from), key,
                       fmt::join(updates_, ", "));
  }

  // With ANY(ARRAY(...)), the planner uses the index however wrong its statistics are.
  std::string put_while_sweeping(std::string_view from) const {
    return fmt::format(
        "WITH put AS ({} RETURNING t.{}::text COLLATE \"C\" AS seen) DELETE FROM {} u "
        "WHERE u.key = ANY(ARRAY(SELECT seen FROM put)) AND u.pipe = {}",
        put(from), key, names_.unseen, names_.pipe);
  }

  std::string function_body(bool has_trial_table) const {
    std::string apply = put("") + ";", after_refusal;
    if (!key.empty()) {
      const std::string remove =
          fmt::format("DELETE FROM {} t WHERE t.{} = {}", names_.table, key, staged_key);
      // A line that is tried alone goes to the user's table, so that the reason names that table.
      const std::string trial = has_trial_table
                                    ? fmt::format("ELSIF s.op = 'r' AND size > 1 THEN {};",
                                                  insert("pg_temp.coterie_trial", ""))
                                    : "";
      apply = fmt::format("IF s.op = 'd' THEN {}; {} ELSIF sweeping THEN {}; ELSE {} END IF;",
                          remove, trial, put_while_sweeping(""), apply);
      after_refusal = fmt::format(remove_after_refusal, fmt::arg("remove", remove),
                                  fmt::arg("faults", faults_of_records));
    }
    return fmt::format(one_by_one_body, fmt::arg("apply", apply),
                       fmt::arg("faults", faults_of_records),
                       fmt::arg("after_refusal", after_refusal));
  }

  std::string key, staged_key;  // empty: rows are appended
  std::string stage_columns, column_list;

 private:
  const PostgresNames& names_;
  std::string values_;
  std::vector<std::string> updates_;
};

}  // namespace

TableStatements::TableStatements(const TableLayout& layout, const PostgresNames& names) {
  const TableDescription& table = layout.description();
  const bool is_mirror = layout.key().has_value();
  const bool computes = std::ranges::any_of(table.columns, &TableColumn::default_is_computed);
  rows_are_independent = !table.has_side_effects && (!is_mirror || table.unique_indexes == 1);
  can_skip_replaced_changes = is_mirror && rows_are_independent && !computes;
  can_copy_directly =
      rows_are_independent && std::ranges::all_of(table.columns, [](const TableColumn& column) {
        return column.default_value.empty();
      });

  const StatementParts parts(layout, names);
  // Without enable_seqscan, a plan that was made for an empty table still suits it when it has grown.
  setup = fmt::format(
      "DISCARD TEMP; CREATE TEMP TABLE coterie_stage ({}) ON COMMIT DELETE ROWS; {} "
      "CREATE FUNCTION pg_temp.coterie_apply(sweeping boolean) RETURNS TABLE (refused int, reason "
      "text) LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan AS "
      "{}",
      parts.stage_columns,
      can_skip_replaced_changes ? fmt::format(create_trial_table, names.table) : "",
      sql_literal(parts.function_body(can_skip_replaced_changes)));
  copy_to_table = fmt::format("COPY {} ({}) FROM STDIN", names.table, parts.column_list);
  copy_to_stage = "COPY pg_temp.coterie_stage FROM STDIN";
  one_by_one = "SELECT * FROM pg_temp.coterie_apply(false)";
  one_by_one_while_sweeping = "SELECT * FROM pg_temp.coterie_apply(true)";

  const auto staged = [&](StagedOp op) {
    return fmt::format("FROM pg_temp.coterie_stage s WHERE s.op = '{}'{}", static_cast<char>(op),
                       computes ? " ORDER BY s.number" : "");
  };
  put_all = parts.put(staged(StagedOp::put));
  if (!is_mirror) return;
  put_all_while_sweeping = parts.put_while_sweeping(staged(StagedOp::put));
  try_replaced_puts = parts.insert("pg_temp.coterie_trial", staged(StagedOp::replaced_put));
  remove_all = fmt::format("DELETE FROM {} t WHERE t.{} = ANY(ARRAY(SELECT {} {}))", names.table,
                           parts.key, parts.staged_key, staged(StagedOp::remove));
  // TRUNCATE would block the user's queries, and show older transactions an empty table.
  flush = "DELETE FROM " + names.table;
  const std::string forget =
      fmt::format("DELETE FROM {} WHERE pipe = {}", names.unseen, names.pipe);
  mark = fmt::format("{}; INSERT INTO {} (pipe, key) SELECT {}, t.{}::text FROM {} t", forget,
                     names.unseen, names.pipe, parts.key, names.table);
  sweep = fmt::format(
      R"(DELETE FROM {} t WHERE t.{}::text COLLATE "C" IN (SELECT key FROM {} WHERE pipe = {}); {})",
      names.table, parts.key, names.unseen, names.pipe, forget);
}

}  // namespace coterie::pipe
