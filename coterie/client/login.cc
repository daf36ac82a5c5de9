// See login.h.
#include "coterie/client/login.h"

#include <fmt/format.h>

#include "coterie/client/warning.h"

namespace coterie::client {

bool is_refused_login(const Error& error) {
  const auto says = [&](const char* code) { return error.message.find(code) != std::string::npos; };
  return error.fault == Fault::refused && (says("WRONGPASS ") || says("NOAUTH "));
}

Login::Login(const RedisUrl& url)
    : command_(url.login()),
      password_(command_.empty() ? "" : command_.back()),
      address_(url.address()),
      database_(url.database),
      has_name_(!url.user.empty()) {
  if (command_.empty()) select_database();
}

void Login::take(const resp::Value& reply) {
  command_.clear();
  if (stage_ == Stage::selecting) {
    if (reply.is_error())
      refusal_ = fmt::format("{} (the URL names database {})", reply.text, database_);
    return;
  }
  authenticate(reply);
  if (!command_.empty() || !refusal_.empty()) return;
  user_was_ignored_ = stage_ != Stage::as_given;
  if (user_was_ignored_) warn(address_ + " has no users, so the user's name has no effect");
  if (password_was_ignored_)
    warn(address_ + " asks for no password, so the one that was given has no effect");
  select_database();
}

void Login::select_database() {
  stage_ = Stage::selecting;
  if (database_ != 0) command_ = {"SELECT", std::to_string(database_)};
}

void Login::authenticate(const resp::Value& reply) {
  switch (stage_) {
    case Stage::as_given:
      password_was_ignored_ =
          reply.text.find("without any password configured") != std::string::npos;
      if (!reply.is_error() || password_was_ignored_) return;
      refusal_ = reply.text;
      server_knows_names_ = !refusal_.starts_with("ERR wrong number of arguments");  // Redis 5
      if (!has_name_ || (server_knows_names_ && !refusal_.starts_with("WRONGPASS"))) return;
      if (password_.empty()) return go_on_without_name();
      stage_ = Stage::password_alone;
      command_ = {"AUTH", password_};
      return;
    case Stage::password_alone:
      if (!reply.is_error()) go_on_without_name();
      return;
    case Stage::listing_users:
      if (reply.elements.size() == 1 && reply.elements.front().text == "default") refusal_.clear();
      return;
    case Stage::selecting:
      return;
  }
}

void Login::go_on_without_name() {
  stage_ = Stage::listing_users;
  if (server_knows_names_) {
    command_ = {"ACL", "USERS"};
  } else {
    refusal_.clear();
  }
}

}  // namespace coterie::client
