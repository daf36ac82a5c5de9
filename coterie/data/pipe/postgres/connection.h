// One connection to PostgreSQL, through libpq. Its errors have the faults that sink.h prescribes:
// Fault::timed_out for whatever may pass by itself, such as a lost connection, a restart or a lock.
//
// A statement may take any time, so silence alone is no failure. TCP notices a machine that has gone. For a
// server that hangs, or one behind a proxy, a second connection asks whether the primary still has our session.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

struct pg_conn;

namespace coterie::pipe {

using SqlRows = std::vector<std::vector<std::string>>;  // NULL is empty, and a boolean is t or f

// Fault::invalid, with a message that quotes no part of the URL.
Result<void> check_postgres_url(const std::string& url);

class PostgresConnection {
 public:
  // Prefers a host that takes writes. A request of `stop` ends any wait that has lasted two seconds.
  static Result<std::unique_ptr<PostgresConnection>> open(const std::string& url,
                                                          const std::stop_token& stop);
  ~PostgresConnection() = default;
  PostgresConnection(const PostgresConnection&) = delete;
  PostgresConnection& operator=(const PostgresConnection&) = delete;

  // Runs one or more statements, and returns the rows of the last one that is a query. If one of them
  // is COPY FROM STDIN, it gets `copy_text`.
  Result<SqlRows> query(const std::string& statements, std::string_view copy_text = {});
  Result<void> run(const std::string& statements, std::string_view copy_text = {});

  // The code of the latest statement's error. Empty: the server has reported none.
  const std::string& sqlstate() const { return sqlstate_; }

 private:
  PostgresConnection(std::shared_ptr<pg_conn> connection, std::stop_token stop);
  static Result<std::unique_ptr<PostgresConnection>> connect(const std::string& url,
                                                             bool needs_primary,
                                                             const std::stop_token& stop);
  // Until the socket is ready for one of poll()'s `events`.
  Result<void> wait_for(short events);
  // False also if no primary answers.
  bool is_session_gone() const;
  Result<void> flush();
  Result<void> send_copy_text(std::string_view text);
  std::unexpected<Error> lost() const;

  std::shared_ptr<pg_conn> owner_;
  pg_conn* connection_;
  std::stop_token stop_;
  std::string sqlstate_;
  std::string url_, session_;  // empty: a long silence is a failure
};

}  // namespace coterie::pipe
