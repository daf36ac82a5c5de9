// See connection.h. The codes are those of PostgreSQL's manual, appendix A.
#include "coterie/data/pipe/postgres/connection.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <future>
#include <optional>
#include <sstream>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <libpq-fe.h>
#include <poll.h>

#include "coterie/base/text/readable.h"
#include "coterie/data/pipe/postgres/sql_text.h"

namespace coterie::pipe {

namespace {

constexpr std::chrono::seconds suspicious_silence(10), patience_after_stop(2);
constexpr const char* server_start = "extract(epoch FROM pg_postmaster_start_time())";
constexpr size_t copy_piece_bytes = size_t{256} << 10;

Fault fault_of_sqlstate(std::string_view code) {
  if (code == "53100") return Fault::no_space;
  // No code: the connection has failed. Then a deadlock, too many connections, a lock, a shutdown,
  // and a standby that may yet be promoted.
  const bool passes = code.empty() || code.starts_with("08") || code.starts_with("40") ||
                      code == "53300" || code == "55P03" || code.starts_with("57") ||
                      code == "25P03" || code == "25006";
  if (passes) return Fault::timed_out;
  return code.starts_with("53") || code.starts_with("58") || code.starts_with("XX")
             ? Fault::io
             : Fault::invalid;
}

std::string first_line_of_libpq(const char* message) {
  const std::string_view text = message == nullptr ? "" : message;
  return readable(text.substr(0, text.find('\n')), 1'000);
}

// With PQERRORS_VERBOSE, a server's refusal reads "... FATAL:  28P01: password authentication ...".
std::string sqlstate_in_message(std::string_view message) {
  for (size_t at = message.find(":  "); at != message.npos; at = message.find(":  ", at + 1)) {
    if (message.substr(at + 3).find(": ") == 5) return std::string(message.substr(at + 3, 5));
  }
  return "";
}

// libpq has a line for each host, with hints below it. It stops at a refusal, so the last code counts.
Error error_of_connecting(PGconn* connection) {
  std::istringstream lines(PQerrorMessage(connection));
  std::string message, code;
  for (std::string line; std::getline(lines, line);) {
    if (line.empty() || line.starts_with('\t') || line.starts_with("LOCATION:")) continue;
    message += (message.empty() ? "" : "; ") + readable(line, 1'000);
    if (std::string found = sqlstate_in_message(line); !found.empty()) code = std::move(found);
  }
  Error error{fault_of_sqlstate(code), "cannot connect to PostgreSQL: " + message};
  if (PQconnectionNeedsPassword(connection) != 0)
    return {Fault::invalid, error.message + ". Put the password into ~/.pgpass or PGPASSWORD"};
  // libpq's own errors have no code. These come from the settings, so waiting does not help.
  for (const std::string_view sign : {"certificate", "invalid ", "not support", "not found"}) {
    if (code.empty() && message.find(sign) != message.npos) error.fault = Fault::invalid;
  }
  return error;
}

// Only libpq's blocking calls go on to the next host or address after a timeout. Of those, only PQreset()
// lets us ask for error codes beforehand. Null: there is no memory.
std::shared_ptr<PGconn> connect_and_block(const std::string& url, bool needs_primary) {
  const auto unless_set = [](const char* variable, const char* value) {
    return std::getenv(variable) == nullptr ? value : "";
  };
  // The URL overrides what stands before it. Keepalives cover only a connection with nothing to send.
  const std::pair<const char*, const char*> settings[] = {
      {"fallback_application_name", "coterie pipe"},
      {"keepalives_idle", "10"},
      {"keepalives_interval", "5"},
      {"keepalives_count", "3"},
      {"tcp_user_timeout", "25000"},
      {"connect_timeout", unless_set("PGCONNECT_TIMEOUT", "10")},
      {"target_session_attrs",
       unless_set("PGTARGETSESSIONATTRS", needs_primary ? "read-write" : "")},
      {"dbname", url.c_str()},
      {"client_encoding", "UTF8"},
      {nullptr, nullptr}};
  std::vector<const char*> names, values;
  for (const auto& [name, value] : settings) {
    names.push_back(name);
    values.push_back(value);
  }
  std::shared_ptr<PGconn> connection(PQconnectStartParams(names.data(), values.data(), 1),
                                     PQfinish);
  if (PQstatus(connection.get()) == CONNECTION_BAD) return connection;
  PQsetErrorVerbosity(connection.get(), PQERRORS_VERBOSE);
  PQsetNoticeProcessor(
      connection.get(), [](void*, const char*) {}, nullptr);
  PQreset(connection.get());
  PQsetErrorVerbosity(connection.get(), PQERRORS_TERSE);
  return connection;
}

std::unexpected<Error> postgres_is_silent() {
  return fail(Fault::timed_out, "PostgreSQL does not answer");
}

void append_sql_rows(const PGresult* result, SqlRows& rows) {
  for (int row = 0; row < PQntuples(result); ++row) {
    std::vector<std::string>& cells = rows.emplace_back();
    cells.reserve(static_cast<size_t>(PQnfields(result)));
    for (int column = 0; column < PQnfields(result); ++column)
      cells.emplace_back(PQgetvalue(result, row, column));
  }
}

}  // namespace

Result<void> check_postgres_url(const std::string& url) {
  // libpq would take the rest of such a password for a host or a database, and print it.
  const size_t host = std::min(url.find("://"), url.size()) + 3, last_at = url.rfind('@');
  const bool is_split_wrongly = last_at != url.npos && last_at != url.find_first_of("@/", host);
  char* problem = nullptr;  // it quotes the URL
  PQconninfoOption* const options = PQconninfoParse(url.c_str(), &problem);
  const bool is_valid = options != nullptr && !is_split_wrongly;
  PQconninfoFree(options);
  PQfreemem(problem);
  if (is_valid) return {};
  return fail(
      Fault::invalid,
      "the URL is not postgresql://USER:PASSWORD@HOST:PORT/DATABASE?OPTION=VALUE with "
      "options that libpq knows. In a password or a name, write @ as %40, / as %2F and % as "
      "%25");
}

PostgresConnection::PostgresConnection(std::shared_ptr<pg_conn> connection, std::stop_token stop)
    : owner_(std::move(connection)), connection_(owner_.get()), stop_(std::move(stop)) {}

Result<std::unique_ptr<PostgresConnection>> PostgresConnection::open(const std::string& url,
                                                                     const std::stop_token& stop) {
  COTERIE_TRY(connection, connect(url, false, stop));
  COTERIE_TRY(read_only, connection->query("SHOW transaction_read_only"));
  // Without a primary, a standby can still show a pipe's status, and may yet be promoted.
  if (read_only[0][0] == "on") {
    if (auto primary = connect(url, true, stop)) connection = *std::move(primary);
  }
  COTERIE_TRY(session,
              connection->query(fmt::format("SELECT pg_backend_pid() || ' ' || {}", server_start)));
  connection->url_ = url;
  connection->session_ = session[0][0];
  const char* const reported = PQparameterStatus(connection->connection_, "server_encoding");
  const std::string_view encoding = reported == nullptr ? "UTF8" : reported;
  if (encoding != "UTF8" && encoding != "SQL_ASCII") {
    return fail(Fault::invalid,
                fmt::format("the database has the encoding {}, which cannot hold all "
                            "text: use one with ENCODING 'UTF8'",
                            readable(encoding)));
  }
  return connection;
}

Result<std::unique_ptr<PostgresConnection>> PostgresConnection::connect(
    const std::string& url, bool needs_primary, const std::stop_token& stop) {
  // The call cannot be interrupted, so a stop leaves it to its thread.
  std::packaged_task task(connect_and_block);
  std::future<std::shared_ptr<PGconn>> result = task.get_future();
  std::thread thread(std::move(task), url, needs_primary);
  while (result.wait_for(patience_after_stop) != std::future_status::ready) {
    if (!stop.stop_requested()) continue;
    thread.detach();
    return postgres_is_silent();
  }
  thread.join();
  std::unique_ptr<PostgresConnection> made(new PostgresConnection(result.get(), stop));
  if (made->connection_ == nullptr) return fail(Fault::io, "libpq is out of memory");
  if (PQstatus(made->connection_) != CONNECTION_OK)
    return std::unexpected(error_of_connecting(made->connection_));
  if (PQsetnonblocking(made->connection_, 1) != 0) return made->lost();
  return made;
}

Result<void> PostgresConnection::wait_for(short events) {
  for (auto since = std::chrono::steady_clock::now();;) {
    pollfd socket{PQsocket(connection_), events, 0};
    if (socket.fd < 0) return lost();
    if (::poll(&socket, 1, 100) > 0) return {};
    const bool stops = stop_.stop_requested();
    if (std::chrono::steady_clock::now() - since <
        (stops ? patience_after_stop : suspicious_silence))
      continue;
    if (stops || session_.empty() || is_session_gone()) return postgres_is_silent();
    since = std::chrono::steady_clock::now();
  }
}

bool PostgresConnection::is_session_gone() const {
  const auto primary = connect(url_, true, stop_);
  if (!primary) return false;
  const Result<SqlRows> found =
      (*primary)->query(fmt::format("SELECT FROM pg_stat_activity WHERE pid || ' ' || {} = {}",
                                    server_start, sql_literal(session_)));
  return found && found->empty();
}

Result<void> PostgresConnection::flush() {
  for (int left = PQflush(connection_); left != 0; left = PQflush(connection_)) {
    if (left < 0) return lost();
    COTERIE_CHECK(wait_for(POLLIN | POLLOUT));
    if (PQconsumeInput(connection_) == 0) return lost();
  }
  return {};
}

Result<void> PostgresConnection::send_copy_text(std::string_view text) {
  // Each piece is flushed, so that libpq never holds a copy of all the text. If the server reports an
  // error meanwhile, libpq leaves the COPY, and the error is the next result.
  while (!text.empty()) {
    const std::string_view piece = text.substr(0, copy_piece_bytes);
    const int queued = PQputCopyData(connection_, piece.data(), static_cast<int>(piece.size()));
    if (queued < 0) return PQstatus(connection_) == CONNECTION_OK ? Result<void>() : lost();
    if (queued > 0) text.remove_prefix(piece.size());
    COTERIE_CHECK(flush());
  }
  if (PQputCopyEnd(connection_, nullptr) < 0 && PQstatus(connection_) != CONNECTION_OK)
    return lost();
  return flush();
}

Result<SqlRows> PostgresConnection::query(const std::string& statements,
                                          std::string_view copy_text) {
  sqlstate_.clear();
  if (PQsendQuery(connection_, statements.c_str()) == 0) return lost();
  COTERIE_CHECK(flush());
  SqlRows rows;
  std::optional<Error> error;
  while (true) {
    while (PQisBusy(connection_) != 0) {
      COTERIE_CHECK(wait_for(POLLIN));
      if (PQconsumeInput(connection_) == 0) return error ? std::unexpected(*error) : lost();
    }
    const std::unique_ptr<PGresult, void (*)(PGresult*)> result(PQgetResult(connection_), PQclear);
    if (!result) break;
    const ExecStatusType status = PQresultStatus(result.get());
    if (status == PGRES_COPY_IN) {
      COTERIE_CHECK(send_copy_text(std::exchange(copy_text, {})));
    } else if (status == PGRES_TUPLES_OK) {
      rows.clear();
      append_sql_rows(result.get(), rows);
    } else if (status != PGRES_COMMAND_OK && !error) {
      const char* const code = PQresultErrorField(result.get(), PG_DIAG_SQLSTATE);
      if (code == nullptr) return lost();
      sqlstate_ = code;
      const char* const message = PQresultErrorField(result.get(), PG_DIAG_MESSAGE_PRIMARY);
      error = {fault_of_sqlstate(code), "PostgreSQL: " + first_line_of_libpq(message)};
    }
  }
  if (error) return std::unexpected(*error);
  return rows;
}

Result<void> PostgresConnection::run(const std::string& statements, std::string_view copy_text) {
  COTERIE_CHECK(query(statements, copy_text));
  return {};
}

std::unexpected<Error> PostgresConnection::lost() const {
  return fail(Fault::timed_out, "the connection to PostgreSQL is lost: " +
                                    first_line_of_libpq(PQerrorMessage(connection_)));
}

}  // namespace coterie::pipe
