// The audit log and the tokens of a StagedNode. Both write down what the connections tell them.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "coterie/server/connection/access/token_logins.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/connection/clients/client.h"

namespace coterie::trial {

// The token "token-of-NAME" is valid for that user. The audit log has no room for the word "unrecordable".
struct StagedServices final : server::Audit, server::TokenLogins {
  using Client = server::Client;
  using Words = std::span<const std::string_view>;

  explicit StagedServices(std::string& records) : told(records) {}

  bool is_token(std::string_view secret) const override { return secret.starts_with("token-of-"); }
  bool may_check(Client&) override { return true; }
  Result<Grant> check(std::string_view user, std::string_view token) override {
    if (token != fmt::format("token-of-{}", user)) return fail(Fault::invalid, "another's token");
    return Grant{{}, std::string(user)};
  }
  void bind(Client& client, Grant grant) override { grants[client.info().id] = std::move(grant); }
  void release(Client& client) override {
    if (const auto grant = grants.extract(client.info().id))
      told += fmt::format("released {}; ", grant.mapped().key);
  }

  void logged_in(const Client&, const Login& login) override {
    told += fmt::format("login {} {} ({:.9}); ", login.method, login.user, login.refusal);
  }
  void denied(const Client*, std::string_view user, const Denial& denial) override {
    told +=
        fmt::format("denied {} ({}) {} {}; ", user, denial.reason, denial.command, denial.object);
  }
  std::string_view dispatching(const Client& client, const state::CommandDefinition& command,
                               Words words) override {
    if (words.back() == "unrecordable") return "ERR the audit log is full";
    dispatch = fmt::format("{} {}; ", command.name, client.pipeline().replies().end_sequence());
    dispatched_at = told.size();
    return {};
  }
  void dispatched(const Client&, bool held) override {
    if (!held) told.insert(dispatched_at, dispatch);
  }
  std::string_view queueing(const Client&, const state::CommandDefinition& command,
                            Words words) override {
    if (words.back() == "unrecordable") return "ERR the audit log is full";
    told += fmt::format("queued {}; ", command.name);
    return {};
  }
  void answered(const Client&, uint64_t sequence, std::string_view reply,
                bool is_unknown) override {
    told += fmt::format("{} {} {:.2}; ", is_unknown ? "unknown" : "answer", sequence, reply);
  }
  void executed_in_script(const Client*, uint32_t, const state::ObservedCall& call,
                          std::string_view) override {
    told += fmt::format("script {}; ", call.command.name);
  }
  void left(const Client& client) override { told += fmt::format("left {}; ", client.info().user); }
  void refused(std::string_view, std::string_view user, std::string_view setting) override {
    told += fmt::format("refusal {} {}; ", user, setting);
  }
  uint64_t records_written() const override { return 7; }
  uint64_t records_lost() const override { return 2; }

  std::string& told;
  std::string dispatch;
  size_t dispatched_at = 0;
  std::map<server::ClientId, Grant> grants;
};

}  // namespace coterie::trial
