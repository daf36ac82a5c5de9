// See node_audit.h.
#include "coterie/server/serve/security/node_audit.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/context/node_context.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/server/serve/options/serve_options.h"
#include "coterie/server/serve/security/audited_commands.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::server {

namespace {

constexpr std::string_view unrecordable_error =
    "ERR not executed: the audit log cannot record it now. Make room on its disk, or restart the "
    "node with --audit-accept-loss";

NodeAudit::Actor actor_of(const Client& client) {
  const ClientInfo& info = client.info();
  return {info.authenticated ? info.user : "", info.remote, info.id};
}

audit::Record record_by(const NodeAudit::Actor& actor, std::string_view event,
                        audit::Outcome outcome) {
  audit::Record record{event, outcome, actor.user, actor.address};
  if (actor.client != 0) {
    record.fields.number("client", actor.client);
  } else if (!actor.address.empty()) {
    record.fields.text("via", "http");
  }
  return record;
}

// HELLO within a transaction puts such marks between the replies.
void skip_protocol_marks(std::string_view& replies) {
  for (const auto protocol : {resp::Protocol::resp2, resp::Protocol::resp3}) {
    const std::string_view mark = resp::protocol_mark(protocol);
    if (replies.starts_with(mark)) replies.remove_prefix(mark.size());
  }
}

}  // namespace

Result<std::unique_ptr<NodeAudit>> NodeAudit::open(world::NetWorld& world,
                                                   const ServeOptions& options, bool& has_lost) {
  COTERIE_TRY(log, audit::AuditLog::open(options.audit_log, options.node));
  audit::Record start{.event = "start"};
  start.fields.text("aclfile", options.node_parameters.acl_file.path);
  start.fields.text("reset_default_user", options.node_parameters.reset_default_user);
  log->write(start, world.now().wall);
  return std::unique_ptr<NodeAudit>(
      new NodeAudit(world, std::move(log), options.accepts_audit_loss, has_lost));
}

NodeAudit::NodeAudit(world::NetWorld& world, std::unique_ptr<audit::AuditLog> log,
                     bool accepts_loss, bool& has_lost)
    : world_(world),
      log_(std::move(log)),
      accepts_loss_(accepts_loss),
      has_lost_(has_lost),
      summaries_due_(world.now().monotonic + audit::Summaries::period) {
  world_.on_hangup([this] { log_->reopen(); });
  tick();
}

NodeAudit::~NodeAudit() {
  world_.cancel(timer_);
  log_->summarize(world_.now().wall, true);
  log_->write_reserved({.event = "stop"}, world_.now().wall);
  const Result<void> closed = log_->close();
  if (closed) return;
  world_.log(world::LogLevel::error, closed.error().message);
  has_lost_ = !accepts_loss_;
}

void NodeAudit::tick() {
  const Now now = world_.now();
  timer_ = world_.call_at(now.monotonic + seconds(1), [this] { tick(); });
  log_->report_losses(now.wall);
  if (now.monotonic >= summaries_due_) {
    summaries_due_ = now.monotonic + audit::Summaries::period;
    log_->summarize(now.wall);
  }
  std::string problem = log_->problem();
  if (problem == problem_) return;
  problem_ = std::move(problem);
  if (problem_.empty()) return world_.log(world::LogLevel::info, "the audit log is written again");
  world_.log(world::LogLevel::error, problem_ + "; its records wait (docs/secure/audit.md)");
}

bool NodeAudit::may_run(const Command& command) const {
  return accepts_loss_ || log_->has_room(command.definition->has(state::flag_audit_reserve));
}

void NodeAudit::watch_members(const node::ControlGroup& node) {
  if (!node.is_enrolled()) return;
  const node::ConsensusReport consensus = node.consensus();
  const Index since = consensus.membership_index;
  if (since > consensus.commit || (since == members_checked_at_ && !members_.empty())) return;
  members_checked_at_ = since;
  const raft::Membership membership = node.membership().newest;
  std::vector<std::string> members;
  members.reserve(membership.members.size());
  for (const raft::Member& member : membership.members) {
    members.push_back(fmt::format("{} {} {}", member.node,
                                  member.voter          ? (member.witness ? "witness" : "voter")
                                  : member.standby      ? "standby"
                                  : member.read_replica ? "read-replica"
                                                        : "learner",
                                  member.replica.text()));
  }
  if (members == members_) return;
  audit::Record record{.event = "members"};
  record.fields.text("cluster", node.status().cluster).list("members", members);
  if (!members_.empty()) record.fields.list("before", members_);
  log_->write_reserved(record, world_.now().wall);
  members_ = std::move(members);
}

void NodeAudit::reloaded(std::string_view what, std::string_view problem) {
  audit::Record record{"reload", problem.empty() ? audit::Outcome::ok : audit::Outcome::failed};
  record.fields.text("what", what).text("reason", problem);
  log_->write_reserved(record, world_.now().wall);
}

void NodeAudit::logged_in(const Actor& actor, const Login& login) {
  const bool failed = !login.refusal.empty();
  audit::Record record =
      record_by(actor, "login", failed ? audit::Outcome::failed : audit::Outcome::ok);
  // A name that no user has may be a password in the wrong place.
  record.user = logins_->users().named(login.user) != nullptr ? login.user : "";
  record.fields.text("method", login.method).text("reason", login.refusal);
  log_->write_frequent(record, world_.now().wall);
}

void NodeAudit::logged_in(const Client& client, const Login& login) {
  logged_in(actor_of(client), login);
}

void NodeAudit::logged_out(const Client& client, std::string_view reason) {
  audit::Record record = record_by(actor_of(client), "logout", audit::Outcome::ok);
  record.fields.text("reason", reason);
  log_->write_frequent(record, world_.now().wall);
}

void NodeAudit::denied(const Actor& actor, const Denial& denial) {
  audit::Record record = record_by(actor, "denial", audit::Outcome::failed);
  record.fields.text("command", audited_name(denial.command));
  record.fields.text("reason", denial.reason).text("object", denial.object);
  log_->write_frequent(record, world_.now().wall);
}

void NodeAudit::denied(const Client* client, std::string_view user, const Denial& denial) {
  Actor actor = client != nullptr ? actor_of(*client) : Actor{};
  actor.user = user;
  denied(actor, denial);
}

void NodeAudit::refused(std::string_view remote, std::string_view user, std::string_view setting) {
  audit::Record record{"connection", audit::Outcome::failed, std::string(user),
                       std::string(remote)};
  record.fields.text("reason", setting);
  log_->write_frequent(record, world_.now().wall);
}

std::optional<NodeAudit::Command> NodeAudit::command_of(const Client& client,
                                                        const state::CommandDefinition& command,
                                                        Words words) const {
  const state::Request inner = state::innermost_request(context_->commands(), {&command, words});
  if (inner.command == nullptr) return {};
  const Words args = inner.words.subspan(inner.command->name_words);
  if (!is_audited(*inner.command, args)) return {};
  return Command{inner.command, audited_arguments(*inner.command, args), actor_of(client),
                 client.info().db};
}

void NodeAudit::record(const Command& command, audit::Outcome outcome, std::string_view reply) {
  const state::CommandDefinition& definition = *command.definition;
  audit::Record record = record_by(command.actor, "command", outcome);
  record.fields.text("command", audited_name(definition.name));
  const bool accepted =
      outcome == audit::Outcome::ok ||
      (outcome == audit::Outcome::unknown && could_accept(definition, command.arguments));
  if (accepted && !command.arguments.empty()) record.fields.list("arguments", command.arguments);
  if (definition.has(state::trait_flushes_database)) record.fields.number("db", command.db);
  if (definition.has(state::trait_loads_library) && reply.starts_with('$')) {
    const size_t name_at = reply.find('\n') + 1;
    record.fields.text("library", reply.substr(name_at, reply.size() - name_at - 2));
  }
  record.fields.text("within", command.within).text("error", error_code_of(reply));
  const WallTime now = world_.now().wall;
  // One script can call a command millions of times.
  if (outcome == audit::Outcome::failed || command.within == "script")
    return log_->write_frequent(record, now);
  if (definition.has(state::flag_audit_reserve)) return log_->write_reserved(record, now);
  log_->write(record, now);
}

void NodeAudit::record_transaction(const std::vector<Command>& commands, std::string_view reply,
                                   bool unknown) {
  skip_protocol_marks(reply);
  const auto elements = state::array_elements(reply);
  if (!elements) {
    for (const Command& command : commands)
      record(command, unknown ? audit::Outcome::unknown : audit::Outcome::failed, reply);
    return;
  }
  reply = *elements;
  size_t place = 0;
  for (const Command& command : commands) {
    std::string_view element;
    for (; place <= command.place && !reply.empty(); ++place) {
      skip_protocol_marks(reply);
      element = reply.substr(0, resp::first_reply_bytes(reply));
      reply.remove_prefix(element.size());
    }
    record(command, outcome_of_reply(element), element);
  }
}

std::string_view NodeAudit::queueing(const Client& client, const state::CommandDefinition& command,
                                     Words words) {
  const Transaction& transaction = client.transaction();
  if (transaction.commands() == 0) queued_.erase(client.info().id);
  std::optional<Command> audited = command_of(client, command, words);
  if (!audited || transaction.broken()) return {};
  if (!may_run(*audited)) return unrecordable_error;
  std::vector<Command>& queued = queued_[client.info().id];
  static_assert(commands_per_transaction_max == 1'000);
  if (queued.size() == commands_per_transaction_max)
    return "ERR a transaction may have at most 1000 commands that the audit log records";
  audited->db = transaction.db();
  audited->within = "transaction";
  audited->place = transaction.commands();
  queued.push_back(*std::move(audited));
  return {};
}

std::string_view NodeAudit::dispatching(const Client& client,
                                        const state::CommandDefinition& command, Words words) {
  const std::pair key(client.info().id, client.pipeline().replies().end_sequence());
  if (!command.has(state::flag_runs_transaction)) {
    std::optional<Command> audited = command_of(client, command, words);
    if (audited && !may_run(*audited)) return unrecordable_error;
    if (audited) unanswered_[key].push_back(*std::move(audited));
  } else if (const auto queued = queued_.find(key.first);
             queued != queued_.end() && client.transaction().commands() > 0) {
    unanswered_[key] = queued->second;
  }
  return {};
}

void NodeAudit::dispatched(const Client& client, bool held) {
  if (!queued_.empty() && !client.transaction().active()) queued_.erase(client.info().id);
  const uint64_t sequence = client.pipeline().replies().end_sequence();
  if (held) {
    unanswered_.erase({client.info().id, sequence});
  } else {
    answered(client, sequence, {}, false);  // it is still here if it has no reply, as SHUTDOWN
  }
}

void NodeAudit::answered(const Client& client, uint64_t sequence, std::string_view reply,
                         bool is_unknown) {
  const auto found = unanswered_.find({client.info().id, sequence});
  if (found == unanswered_.end()) return;
  const std::vector<Command> commands = std::move(found->second);
  unanswered_.erase(found);
  if (!commands[0].within.empty()) return record_transaction(commands, reply, is_unknown);
  record(commands[0], is_unknown ? audit::Outcome::unknown : outcome_of_reply(reply), reply);
}

void NodeAudit::executed_in_script(const Client* client, uint32_t user,
                                   const state::ObservedCall& call, std::string_view reply) {
  if (!is_audited(call.command, call.args)) return;
  Actor actor = client != nullptr ? actor_of(*client) : Actor{};
  // The connection may have logged in as somebody else since. The state also knows the newest users.
  const node::Catalog* state = context_->view().catalog();
  const bool has_users = state != nullptr && state->users() != nullptr;
  const state::Users& users = has_users ? *state->users() : state::Users::initial();
  if (const state::Account* account = users.find(user)) actor.user = account->name;
  record({&call.command, audited_arguments(call.command, call.args), actor, call.db, "script"},
         outcome_of_reply(reply), reply);
}

void NodeAudit::left(const Client& client) {
  const ClientId id = client.info().id;
  queued_.erase(id);
  auto next = unanswered_.lower_bound({id, 0});
  for (; next != unanswered_.end() && next->first.first == id; next = unanswered_.erase(next)) {
    for (const Command& command : next->second) record(command, audit::Outcome::unknown, {});
  }
}

}  // namespace coterie::server
