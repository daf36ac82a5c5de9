// See postgres_sink.h.
#include "coterie/data/pipe/postgres/postgres_sink.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/data/pipe/checkpoint.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/postgres/sql_text.h"
#include "coterie/data/pipe/postgres/table_writer.h"

namespace coterie::pipe {

namespace {

// The keepalives free the pipe's lock when its machine has vanished in the middle of a transaction.
constexpr std::string_view session_settings = R"sql(
SET statement_timeout = 0; SET lock_timeout = '10s'; SET jit = off; SET DateStyle = 'ISO, {}';
SET standard_conforming_strings = on;
SET tcp_keepalives_idle = 15; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3;
SET tcp_user_timeout = '30s';
SELECT set_config('synchronous_commit', 'on', false)
WHERE current_setting('synchronous_commit') = 'off';
SELECT coalesce((SELECT nspname FROM pg_namespace n JOIN pg_class c ON c.relnamespace = n.oid
                 WHERE c.oid = to_regclass({})), current_schema()))sql";

// A hash index, because a B-tree has no room for the pipe's name beside the longest keys.
constexpr std::string_view create_bookkeeping_tables = R"sql(
CREATE TABLE {0}.coterie_pipes (
  name text PRIMARY KEY, table_name text NOT NULL, checkpoint text NOT NULL,
  committed_at timestamptz NOT NULL DEFAULT now());
CREATE TABLE IF NOT EXISTS {0}.coterie_rejected (
  pipe text, number bigint, origin text NOT NULL, reason text NOT NULL, record text NOT NULL,
  rejected_at timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (pipe, number));
CREATE TABLE IF NOT EXISTS {0}.coterie_unseen (pipe text NOT NULL, key text COLLATE "C");
CREATE INDEX IF NOT EXISTS coterie_unseen_key ON {0}.coterie_unseen USING hash (key);
ALTER TABLE {0}.coterie_unseen REPLICA IDENTITY FULL)sql";

// PostgreSQL refuses to delete from a published table that has no replica identity.
constexpr std::string_view unseen_needs_identity = R"sql(
SELECT FROM pg_class WHERE oid = to_regclass({}) AND relreplident = 'd'
  AND pg_has_role(relowner, 'USAGE') AND EXISTS (SELECT FROM pg_publication))sql";

// A partition shares its rows with the tables above it.
constexpr std::string_view other_pipes_of_table = R"sql(
SELECT name, checkpoint FROM {0} WHERE name <> {1}
  AND to_regclass(quote_ident({2}) || '.' || quote_ident(table_name)) IN (
    SELECT {3}::regclass UNION SELECT relid FROM pg_partition_tree({3})
    UNION SELECT relid FROM pg_partition_ancestors({3}))
ORDER BY name)sql";

constexpr const char* begin_transaction = "BEGIN ISOLATION LEVEL READ COMMITTED";
constexpr size_t rejected_page_rows = 200;

class PostgresSink final : public Sink {
 public:
  PostgresSink(SinkOptions sink, PostgresOptions options)
      : sink_(std::move(sink)), options_(std::move(options)), pipe_(sql_literal(sink_.name)) {}

  bool is_mirror() const override { return sink_.keyed || !sink_.key_field.empty(); }

  std::string advice_for_second_pipe() const override {
    return owns_table() ? "choose another --table (one pipe can also mirror several prefixes: "
                          "--from A --from B)"
                        : Sink::advice_for_second_pipe();
  }

  Result<std::string> load() override {
    // A new connection, so that no transaction and no temporary object of a failure is left.
    writer_.reset();
    connection_.reset();
    COTERIE_CHECK(connect());
    COTERIE_TRY(exists, table_exists("coterie_pipes"));
    has_bookkeeping_ = exists;
    if (!exists) return "";
    COTERIE_TRY(rows, connection_->query(
                          fmt::format("SELECT checkpoint, table_name FROM {} WHERE name = {}",
                                      in_schema("coterie_pipes"), pipe_)));
    if (rows.empty()) return "";
    if (rows[0][1] == options_.table) return rows[0][0];
    return table_error(fmt::format("the pipe '{}' writes to the table '{}': choose another --name",
                                   readable(sink_.name), readable(rows[0][1])));
  }

  Result<void> begin(const std::string& checkpoint) override {
    if (!has_bookkeeping_) COTERIE_CHECK(create_bookkeeping());
    if (!writer_) COTERIE_CHECK(allow_published_deletes());
    COTERIE_CHECK(lock_checkpoint(checkpoint));
    if (!writer_) {
      COTERIE_CHECK(create_table_if_missing(checkpoint.empty()));
      COTERIE_CHECK(claim_table(checkpoint));
    }
    COTERIE_CHECK(prepare_writer());
    if (checkpoint.empty()) COTERIE_CHECK(refuse_foreign_rows());
    rejected_before_ = rejected_last_ = std::nullopt;
    return {};
  }

  Result<std::vector<Refusal>> write(std::span<const Record> records) override {
    const auto removes_any_row = [](const Record& record) {
      return record.op == Op::flush || record.op == Op::mark || record.op == Op::sweep;
    };
    if (std::ranges::any_of(records, removes_any_row)) COTERIE_CHECK(refuse_shared_table());
    return writer_->write(records);
  }

  Result<void> set_aside(std::span<const Rejected> rejected) override {
    if (rejected.empty()) return {};
    const std::string table = in_schema("coterie_rejected");
    if (!rejected_last_) {
      COTERIE_TRY(rows, connection_->query(fmt::format("SELECT max(number) FROM {} WHERE pipe = {}",
                                                       table, pipe_)));
      rejected_before_ = rejected_last_ = number_of<int64_t>(rows[0][0]).value_or(0);
    }
    std::string text;
    for (const Rejected& one : rejected) {
      text += std::to_string(++*rejected_last_);
      for (const std::string* cell :
           {&std::as_const(sink_.name), &one.origin, &one.reason, &one.record})
        append_copy_text(text += '\t', *cell);
      text += '\n';
    }
    return connection_->run(
        fmt::format("COPY {} (number, pipe, origin, reason, record) FROM STDIN", table), text);
  }

  Result<void> forget_rejected() override {
    return connection_->run(fmt::format("DELETE FROM {} WHERE pipe = {} AND number <= {}",
                                        in_schema("coterie_rejected"), pipe_,
                                        rejected_before_.value_or(INT64_MAX)));
  }

  Result<void> commit(const std::string& checkpoint) override {
    Result<void> done = connection_->run(fmt::format(
        "UPDATE {} SET checkpoint = {}, committed_at = clock_timestamp() WHERE name = {}; COMMIT",
        in_schema("coterie_pipes"), sql_literal(checkpoint), pipe_));
    if (done) writer_->committed();
    if (!done && done.error().fault == Fault::timed_out)
      done.error().fault = Fault::outcome_unknown;
    return done;
  }

  Result<void> list_rejected(const std::function<void(const Rejected&)>& take) override {
    for (std::string after = "0"; has_bookkeeping_;) {
      COTERIE_TRY(rows, connection_->query(fmt::format(
                            "SELECT number, origin, reason, record FROM {} WHERE pipe = {} AND "
                            "number > {} ORDER BY number LIMIT {}",
                            in_schema("coterie_rejected"), pipe_, after, rejected_page_rows)));
      for (const std::vector<std::string>& row : rows) take({row[1], row[2], row[3]});
      if (rows.size() < rejected_page_rows) break;
      after = rows.back()[0];
    }
    return {};
  }

  Result<uint64_t> count_owned() override {
    COTERIE_TRY(exists, table_exists(options_.table));
    if (!exists || !owns_table()) return 0;
    COTERIE_TRY(rows, connection_->query("SELECT count(*) FROM " + in_schema(options_.table)));
    return number_of<uint64_t>(rows[0][0]).value_or(0);
  }

  Result<void> check_connection() override {
    COTERIE_TRY(rows, connection_->query("SHOW transaction_read_only"));
    if (rows[0][0] == "off") return {};
    return fail(Fault::timed_out, "PostgreSQL is read-only");
  }

  Result<DeclaredKinds> declared_kinds() override {
    COTERIE_TRY(exists, table_exists(options_.table));
    if (!exists) return DeclaredKinds();
    COTERIE_TRY(description, describe_table(*connection_, in_schema(options_.table)));
    return TableLayout::kinds_in(std::move(description));
  }

  Result<void> remove() override {
    if (!has_bookkeeping_) return {};
    COTERIE_CHECK(allow_published_deletes());
    writer_.reset();
    return connection_->run(
        fmt::format("{0}; DELETE FROM {1} WHERE name = {4}; DELETE FROM {2} WHERE pipe = {4}; "
                    "DELETE FROM {3} WHERE pipe = {4}; COMMIT",
                    begin_transaction, in_schema("coterie_pipes"), in_schema("coterie_rejected"),
                    in_schema("coterie_unseen"), pipe_));
  }

 private:
  // A mirror of keys removes rows that it has not written.
  bool owns_table() const { return sink_.keyed && sink_.key_field.empty(); }

  std::string in_schema(std::string_view table) const {
    return sql_name(schema_) + '.' + sql_name(table);
  }

  std::unexpected<Error> table_error(std::string_view why) const {
    return fail(Fault::invalid,
                fmt::format("table {}: {}", readable(in_schema(options_.table)), why));
  }

  Result<void> connect() {
    COTERIE_TRY(connection, PostgresConnection::open(options_.url, sink_.stop));
    connection_ = std::move(connection);
    const char* const dates = options_.dates == DateOrder::day_first ? "DMY" : "MDY";
    COTERIE_TRY(rows, connection_->query(fmt::format(session_settings, dates,
                                                     sql_literal(sql_name(options_.table)))));
    if (schema_.empty()) schema_ = options_.schema.empty() ? rows[0][0] : options_.schema;
    if (schema_.empty())
      return fail(Fault::invalid, "no schema on the search path exists: name one with --schema");
    return prepare_describing_tables(*connection_);
  }

  // Reads the catalog itself, because its cache may not yet know what another pipe has just created.
  Result<bool> table_exists(std::string_view table) {
    COTERIE_TRY(rows, connection_->query(fmt::format(
                          "SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace "
                          "WHERE nspname = {} AND relname = {}",
                          sql_literal(schema_), sql_literal(table))));
    return !rows.empty();
  }

  Result<void> lock_name(std::string_view table) {
    return connection_->run(
        fmt::format("SELECT pg_advisory_xact_lock(hashtext({}))", sql_literal(in_schema(table))));
  }

  // Even with IF NOT EXISTS, one of two transactions that create the same table fails. So they take
  // turns. True: the table is missing, and nobody else creates it until this transaction ends.
  Result<bool> must_create(std::string_view table) {
    COTERIE_TRY(exists, table_exists(table));
    if (exists) return false;
    COTERIE_CHECK(lock_name(table));
    COTERIE_TRY(exists_now, table_exists(table));
    return !exists_now;
  }

  Result<void> create_bookkeeping() {
    COTERIE_CHECK(connection_->run(begin_transaction));
    COTERIE_TRY(missing, must_create("coterie_pipes"));
    if (missing) {
      COTERIE_TRY(schemas, connection_->query("SELECT FROM pg_namespace WHERE nspname = " +
                                              sql_literal(schema_)));
      if (schemas.empty()) COTERIE_CHECK(connection_->run("CREATE SCHEMA " + sql_name(schema_)));
      COTERIE_CHECK(connection_->run(fmt::format(create_bookkeeping_tables, sql_name(schema_))));
    }
    has_bookkeeping_ = true;
    return connection_->run("COMMIT");
  }

  // An existing coterie_unseen may lack the replica identity that a publication requires.
  Result<void> allow_published_deletes() {
    const std::string unseen = in_schema("coterie_unseen");
    COTERIE_TRY(rows, connection_->query(fmt::format(unseen_needs_identity, sql_literal(unseen))));
    if (rows.empty()) return {};
    return connection_->run(fmt::format("ALTER TABLE {} REPLICA IDENTITY FULL", unseen));
  }

  // Both statements wait for a transaction that holds the row, and then see its result.
  Result<void> lock_checkpoint(const std::string& checkpoint) {
    const std::string pipes = in_schema("coterie_pipes");
    const std::string statement =
        checkpoint.empty()
            ? fmt::format(
                  "INSERT INTO {} (name, table_name, checkpoint) VALUES ({}, {}, '') "
                  "ON CONFLICT DO NOTHING RETURNING table_name",
                  pipes, pipe_, sql_literal(options_.table))
            : fmt::format(
                  "SELECT table_name FROM {} WHERE name = {} AND checkpoint = {} FOR UPDATE", pipes,
                  pipe_, sql_literal(checkpoint));
    // A deferred constraint would fail the commit, where no record can be blamed.
    COTERIE_TRY(rows, connection_->query(fmt::format("{}; SET CONSTRAINTS ALL IMMEDIATE; {}",
                                                     begin_transaction, statement)));
    if (rows.empty()) return std::unexpected(checkpoint_changed());
    return {};
  }

  Result<void> create_table_if_missing(bool is_first_transaction) {
    COTERIE_TRY(missing, must_create(options_.table));
    if (!missing) return {};
    if (!is_first_transaction && !sink_.may_replace_rows)
      return table_error(
          "it is gone, with the rows that this pipe wrote: begin again with --restart");
    const Result<std::string> statement =
        create_table_statement(in_schema(options_.table), sink_, options_);
    if (!statement) return table_error(statement.error().message);
    return connection_->run(*statement);
  }

  // The lock keeps the table as it is described until the transaction ends.
  Result<void> prepare_writer() {
    const std::string table = in_schema(options_.table);
    COTERIE_CHECK(connection_->run(fmt::format("LOCK {} IN ROW EXCLUSIVE MODE", table)));
    COTERIE_TRY(description, describe_table(*connection_, table));
    if (writer_ && writer_->description() == description) return {};
    Result<TableLayout> layout = TableLayout::of(std::move(description), sink_, options_);
    if (!layout) return table_error(layout.error().message);
    writer_ = std::make_unique<TableWriter>(
        *connection_, *std::move(layout), PostgresNames{table, in_schema("coterie_unseen"), pipe_},
        options_);
    return writer_->set_up();
  }

  // Of two pipes that begin together, the second waits here and then sees the first. Pipes that
  // already share a table keep their checkpoints, and go on until one would remove the other's rows.
  Result<void> claim_table(const std::string& checkpoint) {
    const bool begins = sink_.may_replace_rows ||
                        decode_checkpoint(checkpoint).value_or(Checkpoint()).position.empty();
    if (begins) COTERIE_CHECK(lock_name(options_.table));
    Result<void> alone = refuse_shared_table();
    if (alone || begins || alone.error().fault != Fault::invalid) return alone;
    if (options_.note) options_.note("rows may be missing from " + alone.error().message);
    return {};
  }

  Result<void> refuse_shared_table() {
    COTERIE_TRY(rows, connection_->query(fmt::format(
                          other_pipes_of_table, in_schema("coterie_pipes"), pipe_,
                          sql_literal(schema_), sql_literal(in_schema(options_.table)))));
    for (const std::vector<std::string>& row : rows) {
      const Origin other = decode_checkpoint(row[1]).value_or(Checkpoint()).origin;
      if (!owns_table() && !other.reads_keys()) continue;
      return table_error(
          fmt::format("the pipe '{}' copies {} into it, and a mirror of keys removes the rows of "
                      "any other pipe. Choose another --table, or --remove that pipe. One pipe can "
                      "mirror several prefixes: --from A --from B",
                      readable(row[0]), readable(other.description, 1'000)));
    }
    return {};
  }

  Result<void> refuse_foreign_rows() {
    if (!owns_table() || sink_.may_replace_rows) return {};
    COTERIE_TRY(
        rows, connection_->query(fmt::format("SELECT FROM {} LIMIT 1", in_schema(options_.table))));
    if (rows.empty()) return {};
    return table_error(
        "it has rows already, and a mirror removes every row whose key the source lacks. Choose "
        "another --table, or allow that with --restart");
  }

  SinkOptions sink_;
  PostgresOptions options_;
  std::string pipe_;    // its name as a literal
  std::string schema_;  // known from the first connection on
  std::unique_ptr<PostgresConnection> connection_;
  std::unique_ptr<TableWriter> writer_;
  bool has_bookkeeping_ = false;
  // The numbers of the last rejected record before this transaction, and of the last one so far.
  std::optional<int64_t> rejected_before_, rejected_last_;
};

Result<void> check_sql_name(std::string_view what, const std::string& name) {
  if (!name.empty() && name.size() <= sql_name_bytes_max && is_sql_text(name)) return {};
  return fail(
      Fault::invalid,
      fmt::format("the {} '{}' cannot exist: a name in PostgreSQL is 1 to {} bytes of UTF-8", what,
                  readable(name), sql_name_bytes_max));
}

}  // namespace

Result<std::unique_ptr<Sink>> make_postgres_sink(const SinkOptions& sink, PostgresOptions options) {
  COTERIE_CHECK(check_postgres_url(options.url));
  if (const size_t dot = options.table.find('.');
      options.schema.empty() && dot != std::string::npos) {
    options.schema = options.table.substr(0, dot);
    options.table.erase(0, dot + 1);
    COTERIE_CHECK(check_sql_name("schema", options.schema));
  }
  if (!options.schema.empty()) COTERIE_CHECK(check_sql_name("schema", options.schema));
  COTERIE_CHECK(check_sql_name("table", options.table));
  for (const std::string_view own : {"pipes", "rejected", "unseen", "stage", "trial"}) {
    if (options.table == fmt::format("coterie_{}", own))
      return fail(Fault::invalid,
                  fmt::format("the pipe needs the table {} for itself", options.table));
  }
  if (!is_sql_text(sink.name) || !is_sql_text(sink.key_field))
    return fail(Fault::invalid, "the names of the pipe and of its key must be UTF-8");
  return std::unique_ptr<Sink>(std::make_unique<PostgresSink>(sink, std::move(options)));
}

}  // namespace coterie::pipe
