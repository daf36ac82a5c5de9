// See saving.h.
#include "coterie/server/connection/commands/saving.h"

#include <algorithm>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/context/dumps.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/connection/services/services.h"

namespace coterie::server {

namespace {

constexpr std::string_view no_state_error =
    "LOADING this node is in no cluster yet: it has nothing to save";

// Empty: it can save.
std::string refusal_to_save(const LocalCall& call) {
  if (call.services.settings().stand_in == StandIn::temporary)
    return fmt::format("ERR {}", temporary_data_error);
  const Dumps* dumps = call.services.process().dumps();
  const Result<void> possible = dumps == nullptr ? Result<void>() : dumps->check();
  return possible ? "" : "ERR " + possible.error().message;
}

// None: the node has applied the connection's earlier writes, and for a dump all that were acknowledged.
std::optional<Outcome> prepare_save(LocalCall& call) {
  if (const std::string error = refusal_to_save(call); !error.empty()) return call.refuse(error);
  if (call.in_transaction) return {};
  if (call.client.pipeline().waiting()) return Outcome::held;
  if (call.services.process().dumps() != nullptr &&
      call.services.logins().awaits_refresh(call.client))
    return Outcome::held;
  return {};
}

// Without waiting for it. False: the node has no state.
bool begin_snapshot(Services& services) {
  const auto ticket = services.durability().save();
  if (ticket) services.gateway().cancel(*ticket);
  return ticket.has_value();
}

// `what` begins the reply. While one is being made, another one follows it.
Outcome save_in_background(LocalCall& call, std::string_view what, bool may_follow,
                           bool shortens_log) {
  if (const auto stop = prepare_save(call)) return *stop;
  const bool running = save_status(call.services).running_for.has_value();
  if (running && !may_follow) return call.refuse("ERR Background save already in progress");
  Dumps* dumps = call.services.process().dumps();
  if ((dumps == nullptr || shortens_log) && !begin_snapshot(call.services))
    return call.refuse(no_state_error);
  if (dumps != nullptr) dumps->save({});
  call.reply.simple(
      fmt::format("{} {}", what, running || call.in_transaction ? "scheduled" : "started"));
  return Outcome::done;
}

}  // namespace

node::SaveStatus save_status(const NodeContext& context) {
  const Dumps* dumps = context.process().dumps();
  return dumps != nullptr ? dumps->status() : context.view().status().saves;
}

// Only this client waits.
Outcome run_save(LocalCall& call) {
  if (const auto stop = prepare_save(call)) return *stop;
  if (Dumps* dumps = call.services.process().dumps()) {
    dumps->save([&clients = call.services.clients(), id = call.client.info().id,
                 sequence = call.client.pipeline().answer_later()](const Result<void>& saved) {
      if (Client* client = clients.find(id))
        client->on_answer(sequence,
                          saved ? reply_ok() : reply_error("ERR " + saved.error().message));
    });
    return Outcome::done;
  }
  const auto ticket = call.services.durability().save();
  if (!ticket) return call.refuse(no_state_error);
  call.client.pipeline().answer_later(*ticket);
  return Outcome::done;
}

Outcome run_bgsave(LocalCall& call) {
  const bool schedule = call.words.size() == 2 && same_word(call.words[1], "schedule");
  if (call.words.size() > 1 && !schedule) return call.refuse(syntax_error);
  return save_in_background(call, "Background saving", schedule, false);
}

Outcome run_bgrewriteaof(LocalCall& call) {
  return save_in_background(call, "Background append only file rewriting", true, true);
}

Outcome run_lastsave(LocalCall& call) {
  return call.integer(save_status(call.services).last.ms / 1'000);
}

// The log is always ended cleanly, so NOSAVE loses nothing and FORCE has nothing to override.
Outcome run_shutdown(LocalCall& call) {
  const Words options = call.words.subspan(1);
  const auto given = [&](std::string_view option) {
    return std::ranges::count_if(options, [&](auto word) { return same_word(word, option); });
  };
  if (options.size() == 1 && given("abort") > 0) return call.refuse("ERR No shutdown in progress.");
  const bool saves = given("save") > 0, skips = given("nosave") > 0;
  if (given("save") + given("nosave") + given("now") + given("force") != std::ssize(options) ||
      (saves && skips))
    return call.refuse(syntax_error);
  if (call.client.pipeline().waiting()) return Outcome::held;
  if (const std::string error = saves ? refusal_to_save(call) : ""; !error.empty())
    return call.refuse(error);
  Dumps* dumps = call.services.process().dumps();
  if (saves && dumps == nullptr) call.services.durability().save();
  const bool dumps_first =
      dumps != nullptr &&
      dumps->plan_last_save(saves || skips ? std::optional(saves) : std::nullopt);
  call.services.warn(fmt::format("client {} has sent SHUTDOWN", call.client.info().remote));
  if (!call.services.process().shut_down(given("now") > 0 && !dumps_first))
    return call.refuse("ERR this node has no process of its own to stop");
  // A script copies the dump as soon as its connection ends.
  if (dumps_first) call.client.pipeline().answer_later();
  call.client.close_after_replies();
  return Outcome::done;
}

}  // namespace coterie::server
