// What connections tell the audit log (docs/secure/audit.md). The server implements it
// (server/serve/security/node_audit.h), and decides what is worth a record and what is secret.
// Settings::audit is null without an audit log.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/server/state/execution/observer.h"

namespace coterie::server {

class Client;

class Audit {
 public:
  static constexpr std::string_view not_logged_in = "not logged in";  // a reason for a denial

  struct Login {
    std::string_view method;   // "password", "token" or "certificate"
    std::string_view user;     // as it was sent: it is recorded only if such a user exists
    std::string_view refusal;  // why it has failed, without the client's text; empty: it has not
  };
  struct Denial {
    std::string_view reason;   // "command", "key", "channel" ...
    std::string_view command;  // the name in its definition; empty: not known
    std::string_view object;   // the key or channel; may be empty
  };

  virtual void logged_in(const Client& client, const Login& login) = 0;
  // `client` is null if it has left. `user` is empty if it is not logged in.
  virtual void denied(const Client* client, std::string_view user, const Denial& denial) = 0;

  // Before an admitted request is dispatched. `words`: its name first. Returns the error if it must
  // be refused, or nothing.
  virtual std::string_view dispatching(const Client& client,
                                       const state::CommandDefinition& command,
                                       std::span<const std::string_view> words) = 0;
  // After it. `held`: nothing was done, and it will be dispatched again.
  virtual void dispatched(const Client& client, bool held) = 0;
  // Before a request is queued after MULTI. Returns the error if it must be refused, or nothing.
  virtual std::string_view queueing(const Client& client, const state::CommandDefinition& command,
                                    std::span<const std::string_view> words) = 0;
  // The reply with this number in the client's ReplyQueue is known.
  virtual void answered(const Client& client, uint64_t sequence, std::string_view reply,
                        bool is_unknown) = 0;
  // A script of this node has executed a command. `client` is null if it has left, or if the script
  // comes from the backlog of EVENTUAL. `user`: the id that the request carries.
  virtual void executed_in_script(const Client* client, uint32_t user,
                                  const state::ObservedCall& call, std::string_view reply) = 0;
  // The client's unanswered commands may or may not be executed.
  virtual void left(const Client& client) = 0;

  // A connection or a login is refused by an allow-list or a limit on connections, which `setting`
  // names. `user` is empty if none is known yet. A flood calls this very often.
  virtual void refused(std::string_view remote, std::string_view user,
                       std::string_view setting) = 0;

  // For INFO.
  virtual uint64_t records_written() const = 0;
  virtual uint64_t records_lost() const = 0;

 protected:
  ~Audit() = default;
};

}  // namespace coterie::server
