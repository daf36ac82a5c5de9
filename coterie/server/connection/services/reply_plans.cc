// See reply_plans.h.
#include "coterie/server/connection/services/reply_plans.h"

#include <charconv>

#include "coterie/base/assert.h"
#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::server {

namespace {

Reply reply_to_watch(Watches& watches, WatchPlan& plan, const Reply& answer,
                     const ConnectionLimits& limits) {
  const auto revisions = state::array_elements(answer.view());
  if (!revisions) {
    watches.fail();
    return is_error(answer) ? answer : reply_error("ERR WATCH could not be answered");
  }
  if (!watches.has_room_for(plan.keys, limits.output.total_bytes_max / 2)) {
    watches.fail();
    return reply_error("OOM the clients of this node watch too many keys: watch fewer at once");
  }
  std::string_view rest = *revisions;
  for (WatchedKey& key : plan.keys) {
    int64_t seen = 0;
    const char* const digits = rest.data() + 1;
    std::from_chars(digits, rest.data() + rest.size(), seen);
    rest.remove_prefix(resp::first_reply_bytes(rest));
    watches.add(std::move(key), static_cast<uint64_t>(seen));
  }
  return reply_ok();
}

// The users may have changed since the command was queued. True: it has been answered with an error.
bool refuse_queued(LocalCall& call, const state::CommandDefinition& command) {
  const ClientInfo& info = call.client.info();
  if (!info.authenticated && !command.has(state::flag_no_auth)) {
    call.refuse(not_authenticated_error);
    return true;
  }
  if (info.account == nullptr) return false;
  const state::Permission permission =
      state::check_permission(info.account->rules, call.services.commands(), command,
                              call.words.subspan(command.name_words));
  if (permission.allowed()) return false;
  const state::DeniedRequest denied = state::denied_request(permission, *info.account, command,
                                                            state::DeniedRequest::Context::multi);
  call.refuse(denied.error);
  ++call.services.measurements().commands.of(command).rejected;
  call.services.measurements().count_error(denied.error);
  call.services.permissions().deny(&call.client, denied);
  return true;
}

Reply reply_to_exec(Services& services, Client& client, const ExecPlan& plan, const Reply& answer) {
  const ClientInfo& info = client.info();
  const resp::Protocol first = info.protocol;
  bool protocol_changed = false;
  const auto local = [&](const TransactionItem& item, ReplyBuilder& out) {
    const std::vector<std::string_view> views(item.words.begin(), item.words.end());
    const resp::Protocol before = info.protocol;
    ReplyBuilder reply;
    LocalCall call{services, client, views, reply};
    call.in_transaction = true;
    call.group_answer = item.of_group;
    const state::CommandDefinition& command = *services.commands().find(views);
    const Outcome outcome =
        refuse_queued(call, command) ? Outcome::done : services.recorder().run_local(command, call);
    COTERIE_ASSERT(outcome == Outcome::done);
    if (info.protocol != before) {  // HELLO: its own reply is the first in the new one
      out.raw(resp::protocol_mark(info.protocol));
      protocol_changed = true;
    }
    out.raw(reply.view());
  };
  Reply reply = weave(answer, plan.items, local);
  if (!protocol_changed) return reply;
  ReplyBuilder marked(reply.size() + 8);
  marked.raw(resp::protocol_mark(first));
  marked.raw(reply.view());
  return marked.take();
}

}  // namespace

Reply resolve(Services& services, Client& client, ReplyPlan& plan, Reply answer) {
  if (const auto* exec = std::get_if<ExecPlan>(&plan))
    return reply_to_exec(services, client, *exec, answer);
  if (auto* watch = std::get_if<WatchPlan>(&plan))
    return reply_to_watch(client.watches(), *watch, answer, services.limits());
  return std::get<FunctionPlan>(plan).reply_to(std::move(answer));
}

}  // namespace coterie::server
