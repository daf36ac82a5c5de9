// EVENTUAL, WAITEVENTUAL and COTERIE BACKLOG (docs/develop/eventual.md). Admission has checked the command
// within EVENTUAL, and the user's permission for it. The rest is in server/node/eventual/eventual_writes.h.
#include "coterie/server/connection/commands/eventual.h"

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/node/messages/catalog.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/format/eventual_write.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using state::CommandDefinition;

constexpr std::string_view without_backlog_error = "ERR this node has no disk for EVENTUAL";

Outcome run_eventual(LocalCall& call) {
  Pipeline& pipeline = call.client.pipeline();
  // An earlier read of this connection must not see the write.
  pipeline.decide_reads(Route::read);
  if (pipeline.reads_under_way()) return Outcome::held;
  // The write would be acknowledged now, and fail when it is applied.
  const node::Catalog* catalog = call.services.view().catalog();
  if (catalog != nullptr && state::bars_writers(catalog->data()))
    return call.refuse(state::barred_write_error(catalog->data()));
  const Words words = call.words.subspan(1);
  const CommandDefinition& command = *call.services.commands().find(words);
  const ClientInfo& info = call.client.info();
  const node::Ticket ticket = call.services.eventual().write_eventually(
      command, info.db, words.subspan(command.name_words), call.services.known_users().caller(info),
      info.user);
  if (ticket == 0) return call.refuse(without_backlog_error);
  pipeline.answer_by(ticket, words);
  return Outcome::done;
}

Outcome run_waiteventual(LocalCall& call) {
  constexpr int64_t for_ever_ms = int64_t{100} * 365 * 86'400'000;
  const auto timeout_ms = state::parse_integer(call.words[1]);
  if (!timeout_ms) return call.refuse("ERR timeout is not an integer or out of range");
  if (*timeout_ms < 0) return call.refuse("ERR timeout is negative");
  if (call.client.pipeline().waiting()) return Outcome::held;
  std::optional<Duration> timeout;
  if (*timeout_ms > 0 && *timeout_ms < for_ever_ms) timeout = milliseconds(*timeout_ms);
  const node::Ticket ticket = call.services.eventual().await_eventual(timeout);
  if (ticket == 0) return call.refuse(without_backlog_error);
  call.client.pipeline().block_on(ticket);
  return Outcome::done;
}

void reply_failure(ReplyBuilder& reply, const state::EventualFailure& failure) {
  reply.map(9);
  reply_field(reply, "id", state::eventual_id(failure.stream, failure.number));
  reply_field(reply, "node", failure.node.value);
  reply_field(reply, "accepted-ms", failure.accepted_ms);
  reply_field(reply, "applied-ms", failure.applied_ms);
  reply_field(reply, "user", failure.user);
  reply_field(reply, "db", failure.db);
  reply_field(reply, "command", failure.command);
  reply_field(reply, "key", failure.key);
  reply_field(reply, "error", failure.error);
}

constexpr CommandDefinition eventual_client_definitions[] = {
    {.number = state::number::eventual,
     .name = "eventual",
     .arity = -2,
     .flags = flag_write | flag_noscript | flag_stale | flag_refused_in_multi,
     .kind = state::CommandClass::cluster,
     .nested_at = 1,
     .family = state::Family::coterie,
     .summary = "Stores a write on this node's disk and answers; it is applied once, later.",
     .arguments = "command [argument ...]",
     .local = &runs<run_eventual>},
    {.number = 1262,
     .name = "waiteventual",
     .arity = 2,
     .flags = flag_noscript | flag_stale | flag_refused_in_multi,
     .kind = state::CommandClass::cluster,
     .family = state::Family::coterie,
     .categories = state::acl_connection,
     .summary = "Waits until the writes that this node has stored with EVENTUAL are applied.",
     .arguments = "timeout",
     .local = &runs<run_waiteventual>},
};

}  // namespace

Outcome run_coterie_backlog(LocalCall& call) {
  const node::EventualStatus status = call.services.view().status().eventual;
  ReplyBuilder& reply = call.reply;
  reply.map(6);
  reply_field(reply, "commands", status.commands);
  reply_field(reply, "bytes", status.bytes);
  reply_field(reply, "oldest-ms", status.oldest ? status.oldest->ms : 0);
  reply_field(reply, "waits-for", status.waits_for);
  reply_field(reply, "failed", status.failed);
  reply.bulk("failures");
  const node::Catalog* state = call.services.view().catalog();
  const state::EventualMarks* marks = state != nullptr ? state->data().eventual.get() : nullptr;
  const size_t failures = marks != nullptr ? marks->failures.size() : 0;
  reply.array(failures);
  for (size_t i = failures; i > 0; --i) reply_failure(reply, *marks->failures[i - 1]);
  return Outcome::done;
}

std::span<const CommandDefinition> eventual_commands() { return eventual_client_definitions; }

}  // namespace coterie::server
