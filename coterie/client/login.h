// The commands that log a connection in and select its database. It sends nothing itself.
#pragma once

#include <string>

#include "coterie/client/command.h"
#include "coterie/client/redis_url.h"

namespace coterie::client {

// Whether a call has failed because no node accepts the user or the password.
bool is_refused_login(const Error& error);

// A server that has no users is given the password alone, whatever name the URL has. Where users
// exist, a mistyped or deleted name must not lead to the rights of the default user. A name or a
// password that the server does not ask for gets a warning.
class Login {
 public:
  explicit Login(const RedisUrl& url);

  // What to send next. Empty: the login is over.
  const Command& command() const { return command_; }
  // The reply to command().
  void take(const resp::Value& reply);

  // The server's error, unless the login has succeeded or has not been answered yet.
  const std::string& refusal() const { return refusal_; }
  bool user_was_ignored() const { return user_was_ignored_; }
  bool password_was_ignored() const { return password_was_ignored_; }

 private:
  enum class Stage { as_given, password_alone, listing_users, selecting };

  void authenticate(const resp::Value& reply);
  void go_on_without_name();
  void select_database();

  Command command_;
  std::string password_;
  std::string address_;
  uint32_t database_;
  bool has_name_;
  bool user_was_ignored_ = false, password_was_ignored_ = false;
  bool server_knows_names_ = true;
  Stage stage_ = Stage::as_given;
  std::string refusal_;
};

}  // namespace coterie::client
