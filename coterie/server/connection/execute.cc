// Executes one request: it is checked as Redis checks it, in the same order, and goes to the node
// or to a function of this module. The rules about order are in connection.h.
#include <algorithm>
#include <charconv>
#include <memory>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/connection/connection.h"
#include "coterie/server/connection/errors.h"
#include "coterie/server/connection/hub.h"
#include "coterie/server/connection/local_command.h"
#include "coterie/server/connection/recorder.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/script_info.h"
#include "coterie/server/state/text/errors.h"

namespace coterie::server {

namespace {

using state::CommandClass;
using state::CommandDefinition;

// What a refused command is answered. An EXEC always ends the transaction, and says so.
std::string refusal(Connection& connection, const CommandDefinition& command,
                    std::string_view error) {
  if (command.name != "exec") return std::string(error);
  connection.transaction().end();
  connection.watches().clear();
  if (error.starts_with("ERR ")) error.remove_prefix(4);
  return "EXECABORT Transaction discarded because of: " + std::string(error);
}

// The error for a command that would break the promise of ONERROR ROLLBACK; empty: none.
std::string rollback_error(Hub& hub, const Transaction& transaction,
                           const CommandDefinition& command, Words args) {
  if (command.number == state::number::onerror) {
    if (!same_word(args[0], "rollback")) return "ERR syntax error: the command is ONERROR ROLLBACK";
    if (transaction.commands() > 0) return std::string(state::misplaced_onerror);
    // At an older feature level the others would be executed without it.
    const state::State* state = hub.gateway().local_state();
    if (state == nullptr || !state::is_known_at(command, state->feature_level()))
      return "TRYAGAIN 'onerror' can be used when all nodes run this version, and this one has "
             "caught up";
  }
  if (!transaction.rolls_back() || !is_local(command)) return {};
  return fmt::format("ERR '{}' cannot be rolled back: send it outside the transaction",
                     command.name);
}

// ONCE and FENCE hold another command. What can be known of it is checked before the log, with the
// errors that it would have got by itself. Gives the error of the command within `args` of
// `command`; empty: none, or it holds no command.
std::string check_nested(const state::CommandDefinition& command, Words args) {
  const state::CommandDefinition* outer = &command;
  while (state::holds_a_command(*outer)) {
    const Words words = args.subspan(state::arguments_before_nested);
    const state::CommandDefinition* inner = command_table().find(words);
    if (inner == nullptr) return unknown_command_error(words);
    if (!state::arity_fits(*inner, words.size())) return wrong_arity_error(inner->name);
    if (std::string error = state::nesting_error(*outer, *inner); !error.empty()) return error;
    outer = inner;
    args = words.subspan(inner->name_words);
  }
  return {};
}

// As Redis sees it: time and the cache of scripts are not data, and PFCOUNT may store what it has counted.
bool writes(Hub& hub, const CommandDefinition& command, Words args) {
  if (is_local(command) || command.kind == CommandClass::internal || command.name == "time" ||
      command.name.starts_with("script|"))
    return false;
  if (command.kind == CommandClass::read) return command.name == "pfcount";
  if (command.kind == CommandClass::blocking) return (command.flags & state::flag_write) != 0;
  const state::State* state = hub.gateway().local_state();
  return state == nullptr || !state::is_read_only_script(*state, command, args);
}

// REQUIRES: a pause is active
bool is_paused(Hub& hub, const Connection& connection, const CommandDefinition& command,
               Words words) {
  if (hub.pause().mode() == Pause::Mode::all) return true;
  if (command.name != "exec") return writes(hub, command, words.subspan(command.name_words));
  std::vector<std::string_view> args;
  for (std::string_view rest = connection.transaction().encoded(); !rest.empty();) {
    const auto queued = state::CommandView::check(rest);
    queued->args(args);
    if (writes(hub, *state::command_by_number(queued->command()), args)) return true;
    rest.remove_prefix(queued->size_bytes());
  }
  return false;
}

bool changes_subscriptions(const CommandDefinition* command) {
  return command != nullptr && command->group == "pubsub" &&
         (command->flags & state::flag_runs_subscribed) != 0;
}

// Below feature level 5 the state answers PUBLISH with 0, and the nodes are asked for the number.
bool counts_receivers_here(Hub& hub, const CommandDefinition& command) {
  return publishes(command) && !hub.subscription_reports().in_use();
}

// REQUIRES: `use` is not yet that of a server
ClientInfo::Use use_after(ClientInfo::Use use, const CommandDefinition& command) {
  static constexpr std::string_view of_both[] = {"auth", "hello", "ping", "info", "role"};
  if (command.name.starts_with("sentinel|")) return ClientInfo::Use::sentinel;
  const bool undecided = changes_subscriptions(&command) ||
                         std::ranges::find(of_both, command.name) != std::end(of_both);
  return undecided ? use : ClientInfo::Use::server;
}

// Not if room has been made, and the leader is about to say so.
bool is_out_of_memory(Hub& hub) {
  const state::State* state = hub.gateway().local_state();
  return state != nullptr && state::is_out_of_memory(state->data()) &&
         state::counted_bytes(state->data()) > state::data_limit_bytes(state->data());
}

}  // namespace

Outcome Connection::refuse(std::string_view error) {
  if (transaction_.active()) transaction_.refuse();
  answer(reply_error(error));
  return Outcome::done;
}

Outcome Connection::refuse_unknown(Words words) {
  // A web page can make a browser send these to us; what follows is not meant as commands.
  if (same_word(words[0], "post") || same_word(words[0], "host:")) {
    COTERIE_COVERAGE_MARK("HTTP is sent to the port for clients");
    ending_ = true;
    return Outcome::done;
  }
  return refuse(unknown_command_error(words));
}

Outcome Connection::reject(const CommandDefinition& command, std::string_view error) {
  ++hub_.recorder().statistics.of(command).rejected;
  return refuse(refusal(*this, command, error));
}

Outcome Connection::execute(Words words) {
  const CommandDefinition* command = command_table().find(words[0]);
  if (withheld_until_ != 0 && !changes_subscriptions(command)) return Outcome::held;
  if (command == nullptr) return refuse_unknown(words);
  if (!state::arity_fits(*command, words.size()))
    return reject(*command, wrong_arity_error(command->name));
  if (words.size() > state::batch_arguments_max_level_1 &&
      words.size() - 1 > hub_.gateway().arguments_max()) {
    return refuse(fmt::format("ERR too many arguments: at most {} until all nodes run this version",
                              hub_.gateway().arguments_max()));
  }
  if (!command->subcommands.empty() && words.size() > 1) {
    const CommandDefinition* subcommand = state::find_subcommand(*command, words[1]);
    if (subcommand == nullptr) return refuse(unknown_subcommand_error(command->name, words[1]));
    command = subcommand;
    if (!state::arity_fits(*command, words.size()))
      return reject(*command, wrong_arity_error(command->name));
  }
  info_.last_command = command->name;
  if (info_.use != ClientInfo::Use::server) info_.use = use_after(info_.use, *command);
  info_.upper_case = words[0][0] < 'a';
  if (!info_.authenticated && (command->flags & state::flag_no_auth) == 0)
    return reject(*command, not_authenticated_error);
  if (subscriptions() > 0 && info_.protocol == resp::Protocol::resp2 &&
      (command->flags & state::flag_runs_subscribed) == 0) {
    return reject(*command, subscriber_error(command->name));
  }
  if (info_.monitor && !is_local(*command))
    return reject(*command, "ERR Replica can't interact with the keyspace");
  if (hub_.pause().active() && is_paused(hub_, *this, *command, words)) {
    paused_ = true;
    return Outcome::held;
  }
  if (transaction_.active() && (command->flags & state::flag_runs_in_multi) == 0)
    return queue(*command, words);
  if (is_local(*command)) return answer_locally(*command, words);
  const Words args = words.subspan(command->name_words);
  return class_of_request(*command, args) == CommandClass::read ? read(*command, args)
                                                                : write(*command, args);
}

// Within MULTI.
Outcome Connection::queue(const CommandDefinition& command, Words words) {
  const CommandDefinition& transaction = *state::command_by_number(state::number::exec);
  if (const std::string error = state::nesting_error(transaction, command); !error.empty())
    return refuse(error);
  const Words args = words.subspan(command.name_words);
  if (const std::string error = rollback_error(hub_, transaction_, command, args); !error.empty())
    return refuse(error);
  if (is_out_of_memory(hub_) && state::needs_memory(command, args))
    return reject(command, state::out_of_memory_error(hub_.gateway().local_state()->data()));
  if (sets_only_cluster_settings(command, args)) {
    transaction_.queue_state(*state::command_by_number(state::number::configure), args);
  } else if (is_local(command)) {
    uint8_t db = 0;
    std::string_view error;
    if (command.name == "select" && parse_db(args[0], db, error)) transaction_.select(db);
    transaction_.queue_local(words);
  } else {
    if (const std::string error = check_nested(command, args); !error.empty()) return refuse(error);
    counts_receivers_here(hub_, command) ? transaction_.queue_publish(command, args)
                                         : transaction_.queue_state(command, args);
  }
  const ConnectionLimits& limits = hub_.limits();
  if (transaction_.encoded().size() > limits.transaction_bytes_max ||
      transaction_.bytes() > limits.transaction_memory_max) {
    COTERIE_COVERAGE_MARK("a transaction is too large");
    return refuse(fmt::format(
        "ERR transaction is too large: the commands between MULTI and EXEC have at most {} bytes",
        limits.transaction_bytes_max));
  }
  answer(hub_.reply_queued());
  return Outcome::done;
}

Outcome Connection::run_recorded(const CommandDefinition& command, LocalCall& call) {
  const size_t writes_before = replies_.log_under_way();
  const Instant began = hub_.process().monotonic();
  if (run_local(command, call) == Outcome::held) return Outcome::held;
  // A transaction that went to the log is recorded when it is applied.
  if (replies_.log_under_way() > writes_before && command.name == "exec") return Outcome::done;
  state::ObservedCall done{command, info_.db, call.words.subspan(command.name_words)};
  done.spent = hub_.process().monotonic() - began;
  const bool failed = call.reply.view().starts_with('-');
  if (failed && call.in_transaction) hub_.recorder().count_error(call.reply.view().substr(1));
  hub_.recorder().executed_locally(*this, done, failed);
  return Outcome::done;
}

Outcome Connection::answer_locally(const CommandDefinition& command, Words words) {
  ReplyBuilder reply;
  LocalCall call{hub_, *this, words, reply};
  if (run_recorded(command, call) == Outcome::held) return Outcome::held;
  if (reply.size() > 0) answer_for_all_nodes(command, words, reply.take());
  return Outcome::done;
}

Outcome Connection::read(const CommandDefinition& command, Words args) {
  if (replies_.log_under_way() > 0 && !COTERIE_MUTANT("read-overtakes-write")) {
    ask_log(command, info_.db, args);
    return Outcome::done;
  }
  auto& [reads, words] = hub_.undecided_reads();
  reads.emplace_back() = {&command, info_.db, info_.stale_reads, args.size(), owe_reply(args)};
  for (const std::string_view& word : args) words.emplace_back(word.data(), word.size());
  return Outcome::done;
}

Outcome Connection::write(const CommandDefinition& command, Words args) {
  if (state::holds_a_command(command)) {
    if (const std::string error = check_nested(command, args); !error.empty()) return refuse(error);
  }
  if (replies_.reads_under_way() > 0 && !COTERIE_MUTANT("write-overtakes-read"))
    return Outcome::held;
  if (class_of_request(command, args) != CommandClass::blocking) {
    std::unique_ptr<ReplyPlan> plan;
    if (counts_receivers_here(hub_, command))
      plan = std::make_unique<ReplyPlan>(PublishPlan{std::string(args[0]), published_to(command)});
    ask_log(command, info_.db, args, std::move(plan));
    return Outcome::done;
  }
  if (end_of_input_) {  // it would be withdrawn at once
    ending_ = true;
    return Outcome::done;
  }
  ask_log(command, info_.db, args);
  barrier_ = blocking_ = true;
  return Outcome::done;
}

void Connection::ask_log(const CommandDefinition& command, uint8_t db, Words args,
                         std::unique_ptr<ReplyPlan> plan) {
  COTERIE_ASSERT(replies_.reads_under_way() == 0);
  decide_reads(Route::log);
  if (plan != nullptr) hub_.other_nodes().ask({info_.id, replies_.end_sequence()}, *plan);
  const uint64_t sequence = owe_reply(args);
  if (plan != nullptr) replies_.at(sequence).plan = std::move(plan);
  expect(sequence, hub_.gateway().write(command, db, args), Route::log);
}

void Connection::ask_read(const CommandDefinition& command, uint8_t db, Words args, bool stale,
                          std::unique_ptr<ReplyPlan> plan) {
  COTERIE_ASSERT(replies_.log_under_way() == 0);
  decide_reads(Route::read);
  const uint64_t sequence = owe_reply(args);
  replies_.at(sequence).plan = std::move(plan);
  expect(sequence, hub_.gateway().read(command, db, args, stale), Route::read);
}

uint64_t Connection::answer_later(node::Ticket ticket) {
  const uint64_t sequence = owe_reply();
  replies_.sent(sequence, ticket, Route::none);
  barrier_ = true;
  return sequence;
}

void Connection::block_on(node::Ticket ticket) {
  if (end_of_input_) {
    ending_ = true;
    return hub_.gateway().cancel(ticket);
  }
  hub_.expect(ticket, *this, answer_later(ticket));
  blocking_ = true;
}

void Connection::answer_for_all_nodes(const CommandDefinition& command, Words words, Reply own) {
  hub_.other_nodes().ask({info_.id, replies_.end_sequence()}, command, words);
  answer_when_complete(std::move(own));
}

void Connection::answer_for_all_nodes(const ReplyPlan& plan, Reply own) {
  hub_.other_nodes().ask({info_.id, replies_.end_sequence()}, plan);
  answer_when_complete(std::move(own));
}

void Connection::answer_when_complete(Reply own) {
  if (hub_.other_nodes().complete({info_.id, replies_.end_sequence()}, own))
    return answer(std::move(own));
  answer_later();
}

// The log decides: what was given to the command before the entry that ends it is its reply.
bool Connection::unblock(Reply reply) {
  if (!blocking_) return false;
  PendingReply& waiting = replies_.at(replies_.end_sequence() - 1);
  if (waiting.ready || waiting.plan != nullptr || !hub_.gateway().unblock(waiting.ticket))
    return false;
  const bool always = waiting.route != Route::log && is_error(reply);  // WAIT is given nothing
  waiting.plan =
      std::make_unique<ReplyPlan>(FunctionPlan{[always, reply = std::move(reply)](Reply answer) {
        return always || answer.view().starts_with("-UNBLOCKED") ? reply : answer;
      }});
  return true;
}

// --- From the node's answer to the reply.

Reply Connection::resolve(PublishPlan& plan, Reply answer) {
  if (is_error(answer)) return answer;
  return reply_integer(hub_.subscriptions().receivers(plan.channel, plan.kind));
}

Reply Connection::resolve(WatchPlan& plan, Reply answer) {
  std::string_view rest = answer.view();
  if (!rest.starts_with('*') || rest.starts_with("*-1")) {
    watches_.fail();
    return is_error(answer) ? answer : reply_error("ERR WATCH could not be answered");
  }
  rest.remove_prefix(rest.find('\n') + 1);
  for (WatchedKey& key : plan.keys) {
    int64_t seen = 0;
    const char* const digits = rest.data() + 1;
    std::from_chars(digits, rest.data() + rest.size(), seen);
    rest.remove_prefix(resp::first_reply_bytes(rest));
    watches_.add(std::move(key), static_cast<uint64_t>(seen));
  }
  return hub_.reply_ok();
}

Reply Connection::resolve(ExecPlan& plan, Reply answer) {
  const resp::Protocol first = info_.protocol;
  bool protocol_changed = false;
  const auto local = [&](const std::vector<std::string>& words, ReplyBuilder& out) {
    const std::vector<std::string_view> views(words.begin(), words.end());
    const resp::Protocol before = info_.protocol;
    ReplyBuilder reply;
    LocalCall call{hub_, *this, views, reply};
    call.in_transaction = true;
    const Outcome outcome = run_recorded(*command_table().find(views), call);
    COTERIE_ASSERT(outcome == Outcome::done);
    if (info_.protocol != before) {  // HELLO: its own reply is the first in the new one
      out.raw(resp::protocol_mark(info_.protocol));
      protocol_changed = true;
    }
    out.raw(reply.view());
  };
  const auto receivers = [&](const TransactionItem& publish) {
    return hub_.subscriptions().receivers(publish.words[0], publish.published_to);
  };
  Reply reply = weave(answer, plan.items, local, receivers);
  if (!protocol_changed) return reply;
  ReplyBuilder marked(reply.size() + 8);
  marked.raw(resp::protocol_mark(first));
  marked.raw(reply.view());
  return marked.take();
}

}  // namespace coterie::server
