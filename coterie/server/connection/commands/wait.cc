// WAIT and WAITAOF. A write is answered when this node has applied it, so once all earlier commands
// of the connection are answered, its writes are among what is applied here. The node finds out who
// has that (server/node/replica/peer_progress.h). The replicas of these commands are the other nodes, whichever leads.
// If those are too few for WAIT, the Redis servers that follow this node count too.
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/following.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::AclCategory;
using enum state::CommandTip;
using state::CommandDefinition;
using state::errors::not_an_integer;

constexpr int64_t century_ms = int64_t{100} * 365 * 86'400'000;  // beyond: for ever

// The timeout is the last word.
Outcome await(LocalCall& call, node::ReplicasWanted wanted) {
  const auto timeout_ms = state::parse_integer(call.words.back());
  if (!timeout_ms) return call.refuse("ERR timeout is not an integer or out of range");
  if (*timeout_ms < 0) return call.refuse("ERR timeout is negative");
  if (call.services.now().wall.ms > INT64_MAX - *timeout_ms)
    return call.refuse("ERR timeout is out of range");
  if (call.in_transaction)
    return call.raw(call.services.durability().count_replicas(wanted.synced).view());
  if (call.client.pipeline().waiting()) return Outcome::held;
  if (*timeout_ms > 0 && *timeout_ms < century_ms) wanted.timeout = milliseconds(*timeout_ms);
  if (awaits_followers(call, wanted)) return Outcome::done;
  const node::Ticket ticket = call.services.durability().await_replicas(wanted);
  if (ticket == 0) {
    call.reply.raw(call.services.durability().count_replicas(wanted.synced).view());
  } else {
    call.client.pipeline().block_on(ticket);
  }
  return Outcome::done;
}

Outcome run_wait(LocalCall& call) {
  const auto others = state::parse_integer(call.words[1]);
  return others ? await(call, {.others = *others}) : call.refuse(not_an_integer);
}

Outcome run_waitaof(LocalCall& call) {
  const auto here = state::parse_integer(call.words[1]);
  const auto others = state::parse_integer(call.words[2]);
  if (!here) return call.refuse(not_an_integer);
  if (*here < 0 || *here > 1)
    return call.refuse("ERR value is out of range, value must between 0 and 1");
  if (!others || *others < 0) return call.refuse("ERR value is out of range, must be positive");
  return await(call, {.others = *others, .synced = true, .synced_here = *here == 1});
}

constexpr CommandDefinition wait_definitions[] = {
    {.number = 1600,
     .name = "wait",
     .arity = 3,
     .flags = flag_noscript,
     .kind = state::CommandClass::cluster,
     .family = state::Family::generic,
     .categories = acl_connection,
     .tips = tip_request_all_shards | tip_response_agg_min,
     .summary = "Waits until so many other nodes have the earlier writes in their logs.",
     .arguments = "numreplicas timeout",
     .local = &runs<run_wait>},
    {.number = 1601,
     .name = "waitaof",
     .arity = 4,
     .flags = flag_noscript,
     .kind = state::CommandClass::cluster,
     .family = state::Family::generic,
     .categories = acl_connection,
     .tips = tip_request_all_shards | tip_response_agg_min,
     .summary = "Waits until this node and so many others have synced the earlier writes.",
     .arguments = "numlocal numreplicas timeout",
     .local = &runs<run_waitaof>},
};

}  // namespace

std::span<const CommandDefinition> wait_commands() { return wait_definitions; }

}  // namespace coterie::server
