// See dispatch.h. The rules about order are in clients/pipeline.h.
#include "coterie/server/connection/dispatch.h"

#include <memory>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/admission.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/commands/cursors.h"
#include "coterie/server/connection/services/node_share.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/scripting/function_stats.h"
#include "coterie/server/state/scripting/script_info.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

using state::CommandClass;
using state::CommandDefinition;

// Whether a local command shows or resets what the commands before it have done to the data or to the
// statistics. A transaction without commands for the log may hold such a command.
bool observes_earlier_commands(const Client& client, const CommandDefinition& command) {
  if (command.has(state::flag_runs_transaction))
    return client.transaction().commands() > 0 && !client.transaction().has_state_commands();
  return local_part(command).has(local_observes);
}

bool has_data_groups(Services& services) {
  const node::Shards* shards = services.administration().shards();
  return shards != nullptr && shards->map() != nullptr;
}

Outcome dispatch_locally(Services& services, Client& client, const CommandDefinition& command,
                         Words words) {
  if (client.pipeline().waiting() && observes_earlier_commands(client, command))
    return Outcome::held;
  // The router takes the bounds when a read is sent, so they must not change before that.
  if (client.info().bounded_reads && client.pipeline().waiting() && has_data_groups(services))
    return Outcome::held;
  if (command.has(state::flag_runs_transaction))
    client.pipeline().keep_large_reads_apart(services.clients().output().window_bytes());
  ReplyBuilder reply;
  LocalCall call{services, client, words, reply};
  if (services.recorder().run_local(command, call) == Outcome::held) return Outcome::held;
  if (reply.size() > 0) services.other_nodes().answer(client, command, words, reply.take());
  return Outcome::done;
}

Outcome dispatch_kill(Services& services, Client& client, const CommandDefinition& command,
                      Words words) {
  if (client.pipeline().waiting()) return Outcome::held;
  Reply own = services.other_nodes().kill_own_scripts(command);
  services.recorder().executed_locally(client, {command, client.info().db, {}}, false);
  services.other_nodes().answer(client, command, words, std::move(own));
  return Outcome::done;
}

Outcome show_function(Services& services, Client& client, const CommandDefinition& command,
                      const state::LongScript& function) {
  if (client.pipeline().waiting()) return Outcome::held;
  std::span<const std::string> call = function.function_call;
  // The keys and arguments may be another user's.
  if (client.info().account != nullptr && !client.info().account->unrestricted())
    call = call.first(2);
  ReplyBuilder reply;
  state::reply_function_stats(reply, services.view().catalog()->data().libraries, call,
                              services.scheduler().long_scripts().age_of(function));
  services.recorder().executed_locally(client, {command, client.info().db, {}}, false);
  client.pipeline().answer(reply.take());
  return Outcome::done;
}

Outcome dispatch_read(Services& services, Client& client, const CommandDefinition& command,
                      Words args) {
  Pipeline& pipeline = client.pipeline();
  // One that reads what only this node has (VIEW SCAN) cannot take the way through the log.
  const bool opens_cursor = command.has(state::trait_opens_cursor) && asks_for_cursor(args);
  const bool reports_time = command.has(state::trait_reports_time);
  const bool avoids_log = opens_cursor || reports_time || command.has(state::flag_refused_in_multi);
  if (pipeline.replies().log_under_way() > 0) {
    if (avoids_log) return Outcome::held;
    const uint64_t window_bytes = services.clients().output().window_bytes();
    return pipeline.read_through_log(command, args, window_bytes) ? Outcome::done : Outcome::held;
  }
  if (client.info().stale_reads && pipeline.holds_stale_reads()) return Outcome::held;
  if (client.info().bounded_reads) [[unlikely]] {
    if (const auto stopped = services.bounded_reads().stop_read(client)) return *stopped;
  }
  if (opens_cursor) {
    open_cursor(services, client, command, args);
    return Outcome::done;
  }
  if (reports_time) {
    search_with_time(services, client, command, args);
    return Outcome::done;
  }
  pipeline.defer_read(command, args);
  if (avoids_log) pipeline.decide_reads(Route::read);
  return Outcome::done;
}

// False: it has to go through the log.
bool reads_with_script(Services& services, Client& client, const CommandDefinition& command,
                       Words args) {
  Pipeline& pipeline = client.pipeline();
  const node::Catalog* known = services.view().catalog();
  if (pipeline.replies().log_under_way() > 0 || known == nullptr ||
      !state::is_script_served_as_read(known->data(), command, args))
    return false;
  // READONLY does not weaken these commands.
  if (client.info().stale_reads) {
    pipeline.ask_read(command, client.info().db, args, false, nullptr);
  } else {
    pipeline.defer_read(command, args);
  }
  return true;
}

// The reply depends on the catalog, so the connection's next commands must not have changed that.
void ask_repeatable_change(Services& services, Client& client, const CommandDefinition& command,
                           Words args) {
  FunctionPlan plan{[&share = services.share(), meaning = command.at_cluster_port,
                     kept = std::vector<std::string>(args.begin(), args.end())](Reply answer) {
    return share.reply_to_change(meaning, kept, std::move(answer));
  }};
  client.pipeline().ask_log(command, client.info().db, args,
                            std::make_unique<ReplyPlan>(std::move(plan)));
  client.pipeline().hold_what_follows();
}

Outcome dispatch_write(Services& services, Client& client, const CommandDefinition& command,
                       Words args, bool may_wait) {
  Pipeline& pipeline = client.pipeline();
  pipeline.keep_large_reads_apart(services.clients().output().window_bytes());
  if (pipeline.reads_under_way()) return Outcome::held;
  services.prefix_finder().note(command, args, services.now().monotonic);
  if (may_wait) {
    pipeline.block_in_log(command, args);
    return Outcome::done;
  }
  if (refuses_repetition(command.at_cluster_port) && services.share().is_shown_to(client.info()))
      [[unlikely]] {
    ask_repeatable_change(services, client, command, args);
    return Outcome::done;
  }
  pipeline.ask_log(command, client.info().db, args);
  return Outcome::done;
}

}  // namespace

Outcome dispatch(Services& services, Client& client, const CommandDefinition& command,
                 Words words) {
  if (is_local(command)) return dispatch_locally(services, client, command, words);
  if (kills_scripts(command)) [[unlikely]]
    return dispatch_kill(services, client, command, words);
  if (const state::LongScript* function = shown_function(services, client, command)) [[unlikely]]
    return show_function(services, client, command, *function);
  const Words args = words.subspan(command.name_words);
  const CommandClass kind = class_of_request(command, args);
  if (kind == CommandClass::read) return dispatch_read(services, client, command, args);
  if (command.reach == state::Reach::script && reads_with_script(services, client, command, args))
    return Outcome::done;
  return dispatch_write(services, client, command, args, kind == CommandClass::blocking);
}

Outcome dispatch_audited(Services& services, Client& client, const CommandDefinition& command,
                         Words words) {
  Audit& audit = *services.settings().audit;
  if (const std::string_view error = audit.dispatching(client, command, words); !error.empty()) {
    refuse_request(client, error);
    return Outcome::done;
  }
  const Outcome outcome = dispatch(services, client, command, words);
  audit.dispatched(client, outcome == Outcome::held);
  return outcome;
}

void queue_in_transaction(Services& services, Client& client, const CommandDefinition& command,
                          Words words) {
  if (Audit* audit = services.settings().audit) {
    const std::string_view error = audit->queueing(client, command, words);
    if (!error.empty()) return refuse_request(client, error);
  }
  Transaction& transaction = client.transaction();
  const Words args = words.subspan(command.name_words);
  if (is_local(command)) {
    const auto queue = local_part(command).queue;
    if (queue != nullptr) {
      queue(services, transaction, words);
    } else {
      transaction.queue_local(words);
    }
  } else {
    transaction.queue_state(command, args);
  }
  const ConnectionLimits& limits = services.limits();
  if (transaction.encoded().size() <= limits.transaction_bytes_max &&
      transaction.bytes() <= limits.transaction_memory_max)
    return client.pipeline().answer(services.reply_queued());
  COTERIE_COVERAGE_MARK("a transaction is too large");
  refuse_request(
      client,
      fmt::format(
          "ERR transaction is too large: the commands between MULTI and EXEC have at most {} bytes",
          limits.transaction_bytes_max));
}

}  // namespace coterie::server
