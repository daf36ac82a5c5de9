// Turns what happens on a node into records of its audit log (docs/secure/audit.md). A command is recorded
// when its outcome is known, so it is kept here until it is answered or its client leaves.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/audit/audit_log.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/connection/clients/client_info.h"
#include "coterie/server/net/net_world.h"

namespace coterie::node {
class ControlGroup;
}

namespace coterie::server {

class Logins;
class NodeContext;
struct ServeOptions;

class NodeAudit final : public Audit {
 public:
  static constexpr size_t commands_per_transaction_max = 1'000;

  // Who acts.
  struct Actor {
    std::string user;  // empty: not logged in
    std::string address;
    ClientId client = 0;  // 0: over HTTP
  };

  // Records the node's start. Errors as AuditLog::open. `world` outlives it, and runs no turn
  // after it. Its end sets `has_lost` if records are missing, and the options do not accept that.
  static Result<std::unique_ptr<NodeAudit>> open(world::NetWorld& world,
                                                 const ServeOptions& options, bool& has_lost);
  // Records the node's stop.
  ~NodeAudit();

  // Before the first client.
  void attach(const NodeContext& context, const Logins& logins) {
    context_ = &context;
    logins_ = &logins;
  }
  // When the node has accepted its data directory.
  void use_spare_file(const std::string& directory) {
    log_->use_spare_file(directory + "/audit-waiting");
  }
  // Once in every turn: records the committed members when they have changed.
  void watch_members(const node::ControlGroup& node);

  void logged_in(const Actor& actor, const Login& login);
  void denied(const Actor& actor, const Denial& denial);
  void logged_out(const Client& client, std::string_view reason);
  // `what`: "jwt-keys-file" and the like. `problem` is empty if the new files are in use.
  void reloaded(std::string_view what, std::string_view problem);

  // Audit
  void logged_in(const Client& client, const Login& login) override;
  void denied(const Client* client, std::string_view user, const Denial& denial) override;
  std::string_view dispatching(const Client& client, const state::CommandDefinition& command,
                               std::span<const std::string_view> words) override;
  void dispatched(const Client& client, bool held) override;
  std::string_view queueing(const Client& client, const state::CommandDefinition& command,
                            std::span<const std::string_view> words) override;
  void answered(const Client& client, uint64_t sequence, std::string_view reply,
                bool is_unknown) override;
  void executed_in_script(const Client* client, uint32_t user, const state::ObservedCall& call,
                          std::string_view reply) override;
  void left(const Client& client) override;
  void refused(std::string_view remote, std::string_view user, std::string_view setting) override;
  uint64_t records_written() const override { return log_->written(); }
  uint64_t records_lost() const override { return log_->lost(); }

 private:
  struct Command {
    const state::CommandDefinition* definition;
    std::vector<std::string> arguments;
    Actor actor;
    uint8_t db = 0;
    std::string_view within = {};  // "transaction", "script" or empty
    size_t place = 0;              // in its transaction
  };

  NodeAudit(world::NetWorld& world, std::unique_ptr<audit::AuditLog> log, bool accepts_loss,
            bool& has_lost);
  bool may_run(const Command& command) const;
  std::optional<Command> command_of(const Client& client, const state::CommandDefinition& command,
                                    std::span<const std::string_view> words) const;
  void record(const Command& command, audit::Outcome outcome, std::string_view reply);
  void record_transaction(const std::vector<Command>& commands, std::string_view reply,
                          bool unknown);
  void tick();

  world::NetWorld& world_;
  std::unique_ptr<audit::AuditLog> log_;
  const bool accepts_loss_;
  bool& has_lost_;
  const NodeContext* context_ = nullptr;
  const Logins* logins_ = nullptr;
  std::map<ClientId, std::vector<Command>> queued_;  // of the client's newest transaction
  // By the client and the sequence number of the reply: one command, or those of a transaction.
  std::map<std::pair<ClientId, uint64_t>, std::vector<Command>> unanswered_;
  Index members_checked_at_;
  std::vector<std::string> members_;
  world::TimerId timer_ = 0;
  Instant summaries_due_;
  std::string problem_;  // of the log, as last reported
};

}  // namespace coterie::server
