// See table.h.
#include "coterie/data/pipe/postgres/table.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/postgres/sql_text.h"

namespace coterie::pipe {

namespace {

constexpr const char* catalog_queries = R"sql(
PREPARE coterie_table(regclass) AS
SELECT relkind IN ('r', 'p') AND relpersistence = 'p',
       relkind = 'p' OR relhastriggers OR relhasrules OR relrowsecurity OR relhassubclass
         OR relispartition,
       (SELECT count(*) FROM pg_index WHERE indrelid = $1 AND (indisunique OR indisexclusion)),
       concat(oid, ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid = $1 ORDER BY 1),
              ARRAY(SELECT oid FROM pg_constraint WHERE conrelid = $1 ORDER BY 1),
              ARRAY(SELECT (atttypid, atttypmod) FROM pg_attribute WHERE attrelid = $1
                    ORDER BY attnum))
FROM pg_class WHERE oid = $1;

PREPARE coterie_columns(regclass) AS
SELECT attname, format_type(base.oid, -1), base.typcategory = 'A', fill.expression,
       fill.expression !~ $$^(\(?-?[0-9.]+\)?|true|false|NULL|'([^']|'')*')(::[^']*)?$$ ,
       attidentity = 'a', attnotnull,
       EXISTS (SELECT FROM pg_index WHERE indrelid = $1 AND indisunique AND indimmediate
               AND indisvalid AND indnkeyatts = 1 AND indkey[0] = attnum AND indpred IS NULL),
       substring(format_type(base.oid, greatest(atttypmod,
                   (SELECT typtypmod FROM pg_type WHERE oid = atttypid))) FROM '^numeric.*,([0-9]+)')
FROM pg_attribute,
  LATERAL (WITH RECURSIVE types AS (
             SELECT oid, typbasetype, typcategory FROM pg_type WHERE oid = atttypid
             UNION ALL SELECT t.oid, t.typbasetype, t.typcategory
                       FROM types JOIN pg_type t ON t.oid = types.typbasetype)
           SELECT * FROM types WHERE typbasetype = 0) base,
  LATERAL (SELECT CASE WHEN attidentity <> ''
             THEN format('nextval(%L)', pg_get_serial_sequence($1::text, attname))
             ELSE coalesce(
               (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef
                WHERE adrelid = $1 AND adnum = attnum),
               (SELECT pg_get_expr(typdefaultbin, 0) FROM pg_type WHERE oid = atttypid))
           END AS expression) fill
WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
ORDER BY attnum)sql";

TableColumn::Family family_of_type(std::string_view type) {
  using Family = TableColumn::Family;
  if (type == "text" || type == "character varying") return Family::text;
  if (type == "json" || type == "jsonb") return Family::json;
  if (type == "bytea") return Family::bytes;
  if (type == "smallint" || type == "integer" || type == "bigint") return Family::integer;
  if (type == "numeric" || type == "real" || type == "double precision") return Family::number;
  if (type == "boolean") return Family::boolean;
  return type == "date" || type.starts_with("timestamp") ? Family::date : Family::other;
}

const char* sql_type_for(ColumnKind kind) {
  switch (kind) {
    case ColumnKind::integer:
      return "bigint";
    case ColumnKind::number:
      return "numeric";
    case ColumnKind::boolean:
      return "boolean";
    case ColumnKind::date:
      return "date";
    case ColumnKind::json:
      return "jsonb";
    case ColumnKind::empty:
    case ColumnKind::text:
      break;
  }
  return "text";
}

std::string loose_column_name(std::string_view name) {
  std::string loose = in_lower_case(cut_to_sql_name(name));
  std::ranges::replace_if(
      loose, [](char byte) { return byte == ' ' || byte == '-'; }, '_');
  while (loose.ends_with('_')) loose.pop_back();
  return loose;
}

std::string name_for_new_column(const std::string& field) {
  constexpr std::string_view system_columns[] = {"tableoid", "xmin", "cmin",
                                                 "xmax",     "cmax", "ctid"};
  if (std::ranges::count(system_columns, field) > 0) return field + '_';
  return std::string(cut_to_sql_name(field));
}

bool source_has_column(const PostgresOptions& options, const std::string& name) {
  return std::ranges::count(options.shape->columns, name, &Column::name) > 0;
}

}  // namespace

Result<void> prepare_describing_tables(PostgresConnection& connection) {
  return connection.run(catalog_queries);
}

Result<TableDescription> describe_table(PostgresConnection& connection, const std::string& table) {
  COTERIE_TRY(facts,
              connection.query(fmt::format("EXECUTE coterie_table({})", sql_literal(table))));
  if (facts.empty() || facts[0][0] != "t")
    return fail(
        Fault::invalid,
        fmt::format("{} is not a table, or is an unlogged one, whose rows a crash would remove",
                    readable(table)));
  TableDescription description{
      {}, facts[0][1] == "t", number_of<size_t>(facts[0][2]).value_or(0), facts[0][3]};
  COTERIE_TRY(rows,
              connection.query(fmt::format("EXECUTE coterie_columns({})", sql_literal(table))));
  description.columns.reserve(rows.size());
  for (const std::vector<std::string>& row : rows) {
    description.columns.push_back(
        {row[0], row[1], row[2] == "t" ? TableColumn::Family::array : family_of_type(row[1]),
         row[3], row[4] == "t", row[5] == "t", row[6] == "t", row[7] == "t",
         number_of<size_t>(row[8])});
  }
  return description;
}

Result<std::string> create_table_statement(const std::string& table, const SinkOptions& sink,
                                           const PostgresOptions& options) {
  std::vector<std::string> definitions;
  std::set<std::string> names;
  for (const Column& column : options.shape->columns) {
    const std::string name = name_for_new_column(column.name);
    if (!names.insert(name).second) {
      return fail(Fault::invalid,
                  fmt::format("two columns would be called '{}', since PostgreSQL's names have at "
                              "most {} bytes: rename one in the file",
                              readable(name), sql_name_bytes_max));
    }
    if (name != column.name && options.note) {
      options.note(
          fmt::format("PostgreSQL does not allow the name '{}', so the column is called '{}'",
                      readable(column.name), readable(name)));
    }
    // As numbers, the keys 1.1 and 1.10 would be the same.
    const bool is_key = column.name == sink.key_field;
    const char* const type =
        is_key && column.kind == ColumnKind::number ? "text" : sql_type_for(column.kind);
    definitions.push_back(
        fmt::format("{} {}{}", sql_name(name), type, is_key ? " PRIMARY KEY" : ""));
  }
  if (!sink.key_field.empty() && !source_has_column(options, sink.key_field)) {
    definitions = {sql_name(name_for_new_column(sink.key_field)) + " text PRIMARY KEY",
                   "coterie_value jsonb NOT NULL"};
    if (sink.key_field != "value") definitions[1] = "value jsonb NOT NULL";
  } else if (definitions.empty() && sink.keyed) {
    // With this collation the index also serves LIKE 'user:1%'.
    definitions = {R"(key text COLLATE "C" PRIMARY KEY)", "type text", "value jsonb NOT NULL",
                   "revision bigint", "expires timestamptz"};
  } else if (options.shape->is_stream_entry) {
    definitions = {"id text NOT NULL", "fields jsonb NOT NULL"};
  } else if (definitions.empty()) {
    definitions = {"value jsonb NOT NULL"};
  }
  return fmt::format("CREATE TABLE {} ({})", table, fmt::join(definitions, ", "));
}

TableLayout::TableLayout(TableDescription description)
    : description_(std::move(description)), roles_(columns().size(), Role::field) {
  for (size_t i = 0; i < columns().size(); ++i) {
    by_name_[columns()[i].name] = i;
    const auto [entry, is_new] =
        by_loose_name_.try_emplace(loose_column_name(columns()[i].name), i);
    if (!is_new) entry->second.reset();
  }
}

DeclaredKinds TableLayout::kinds_in(TableDescription description) {
  const auto layout = std::make_shared<TableLayout>(TableLayout(std::move(description)));
  return [layout](const std::string& field) {
    using Family = TableColumn::Family;
    const std::optional<size_t> index = layout->column_named(field);
    if (!index) return ColumnKind::empty;
    const Family family = layout->columns()[*index].family;
    const std::string& type = layout->columns()[*index].base_type;
    if (family == Family::integer || family == Family::number || type == "money")
      return ColumnKind::number;
    if (family == Family::text || family == Family::bytes || type == "bpchar" || type == "citext")
      return ColumnKind::text;
    return family == Family::date ? ColumnKind::date : ColumnKind::empty;
  };
}

Result<TableLayout> TableLayout::of(TableDescription description, const SinkOptions& sink,
                                    const PostgresOptions& options) {
  TableLayout layout(std::move(description));
  const std::vector<TableColumn>& columns = layout.columns();
  // In any other table, `type` and `value` are more likely the names of the user's own fields.
  const std::optional<size_t> value = layout.column_named("value");
  const bool keeps_whole_values =
      value && columns[*value].name == "value" &&
      columns[*value].family == TableColumn::Family::json &&
      std::ranges::none_of(options.shape->columns, [&](const Column& column) {
        return layout.column_named(column.name) == value;
      });
  const bool has_coterie_keys = sink.keyed && sink.key_field.empty();
  const std::pair<std::string, Role> special[] = {{"value", Role::value},
                                                  {"type", Role::type},
                                                  {"revision", Role::revision},
                                                  {"expires", Role::expires}};
  for (size_t i = 0; i < columns.size(); ++i) {
    for (const auto& [name, role] : special) {
      const bool needs_no_prefix = keeps_whole_values && (has_coterie_keys || role == Role::value);
      if (columns[i].name == "coterie_" + name || (needs_no_prefix && columns[i].name == name))
        layout.roles_[i] = role;
    }
  }
  if (columns.empty()) return fail(Fault::invalid, "it has no column that can be written");
  COTERIE_CHECK(layout.find_key(sink));
  COTERIE_CHECK(layout.check_source_columns(options));
  return layout;
}

bool TableLayout::has(Role role) const { return std::ranges::count(roles_, role) > 0; }

std::optional<size_t> TableLayout::column_named(const std::string& field) const {
  if (const auto found = by_name_.find(field); found != by_name_.end()) return found->second;
  if (field.size() > sql_name_bytes_max) return column_named(std::string(cut_to_sql_name(field)));
  const auto found = by_loose_name_.find(loose_column_name(field));
  return found == by_loose_name_.end() ? std::nullopt : found->second;
}

Result<void> TableLayout::find_key(const SinkOptions& sink) {
  if (!sink.keyed && sink.key_field.empty()) return {};
  const std::string name = sink.key_field.empty() ? "key" : sink.key_field;
  key_ = column_named(name);
  if (!key_) {
    return fail(Fault::invalid,
                fmt::format("it has no column for the keys: add the column {} text UNIQUE",
                            readable(sql_name(name))));
  }
  if (!columns()[*key_].is_unique) {
    return fail(Fault::invalid,
                fmt::format("its column {} needs a primary key or a unique index of its own, which "
                            "is not partial or deferrable",
                            readable(sql_name(columns()[*key_].name))));
  }
  roles_[*key_] = Role::key;
  return {};
}

Result<void> TableLayout::check_source_columns(const PostgresOptions& options) const {
  if (options.shape->columns.empty()) return {};
  std::vector<const std::string*> sources(columns().size());
  std::vector<std::string> extra, unfilled;
  for (const Column& column : options.shape->columns) {
    const std::optional<size_t> target = column_named(column.name);
    if (target && sources[*target] == nullptr) {
      sources[*target] = &column.name;
    } else if (target && column.name == columns()[*target].name) {
      extra.push_back(*std::exchange(sources[*target], &column.name));
    } else {
      extra.push_back(column.name);
    }
  }
  for (size_t i = 0; i < columns().size(); ++i) {
    if (sources[i] == nullptr && roles_[i] == Role::field) unfilled.push_back(columns()[i].name);
  }
  const bool may_lose_some =
      options.ignores_extra_columns && extra.size() < options.shape->columns.size();
  if (!extra.empty() && !has(Role::value) && !may_lose_some) {
    return fail(Fault::invalid,
                fmt::format("it has no column for the file's '{}'{}{}", readable(extra[0]),
                            readable(did_you_mean(extra[0], unfilled)),
                            options.ignores_extra_columns
                                ? ", nor for any other"
                                : " (--ignore-extra-columns leaves such columns out)"));
  }
  for (const std::string& name : unfilled) {
    const TableColumn& column = columns()[column_named(name).value_or(0)];
    if (!column.is_not_null || !column.default_value.empty()) continue;
    return fail(
        Fault::invalid,
        fmt::format("its column '{}' is NOT NULL and has no default, but the file has no such "
                    "column",
                    readable(name)));
  }
  return {};
}

}  // namespace coterie::pipe
