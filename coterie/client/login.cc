// See login.h.
#include "coterie/client/login.h"

namespace coterie::client {

bool is_refused_login(const Error& error) {
  const auto says = [&](const char* code) { return error.message.find(code) != std::string::npos; };
  return error.fault == Fault::refused && (says("WRONGPASS ") || says("NOAUTH "));
}

Login::Login(const RedisUrl& url)
    : command_(url.login()),
      password_(command_.empty() ? "" : command_.back()),
      has_name_(!url.user.empty()) {}

void Login::take(const resp::Value& reply) {
  command_.clear();
  switch (stage_) {
    case Stage::as_given:
      if (!reply.is_error()) return;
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
