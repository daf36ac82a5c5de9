// See following.h.
#include "coterie/server/connection/commands/following.h"

#include <algorithm>

#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/loading.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/connection/sync_clients/sync_clients.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

struct FollowerReport {
  const FollowerIdentity& who;
  std::string_view state;
  bool has_resumed;
  std::optional<Instant> complete_at;
  const std::vector<std::string>& losses;
};

void describe_follower(const FollowerReport& follower, Instant now, ReplyBuilder& reply) {
  reply.map(6);
  reply_field(reply, "address", follower.who.address());
  reply_field(reply, "target", follower.who.target_name);
  reply_field(reply, "state", follower.state);
  reply.bulk("resumed"), reply.boolean(follower.has_resumed);
  reply.bulk("lag_ms");
  if (follower.complete_at) {
    reply.integer((now - *follower.complete_at).ms());
  } else {
    reply.null();
  }
  reply.bulk("losses"), reply.array(follower.losses.size());
  for (const std::string& line : follower.losses) reply.bulk(line);
}

Outcome await_followers(LocalCall& call) {
  constexpr int64_t day_ms = 86'400'000;
  const int64_t timeout_ms = state::parse_integer(call.words[3]).value_or(0);
  if (timeout_ms <= 0 || timeout_ms > day_ms)
    return call.refuse("ERR WAIT takes a number of milliseconds from 1 to 86400000");
  if (call.client.pipeline().waiting()) return Outcome::held;
  SyncClients& followers = call.services.followers();
  if (followers.all().empty() && followers.refused().empty())
    return call.refuse(
        "TRYAGAIN no Redis follows this node: ask the node that its REPLICAOF names");
  followers.await(call.client, milliseconds(timeout_ms));
  return Outcome::done;
}

}  // namespace

Outcome run_psync(LocalCall& call) {
  SyncClients& followers = call.services.followers();
  if (call.words.size() > 3 || !followers.greeting_of(call.client.info().id).is_of_replica()) {
    return call.refuse(
        "ERR PSYNC is only for a Redis from 7.0 on or a Valkey that was given REPLICAOF: to copy "
        "the data once, use `coterie export`, or let your tool read them with SCAN");
  }
  const auto next_byte = state::parse_integer(call.words[2]);
  if (!next_byte) return call.refuse(state::errors::not_an_integer);
  if (call.client.pipeline().waiting()) return Outcome::held;
  if (is_loading_import(call.services.view().catalog()))
    return call.refuse(importing_error(call.services.view().catalog()));
  const auto offset = static_cast<uint64_t>(std::clamp<int64_t>(*next_byte, 1, INT64_MAX / 2) - 1);
  const std::string error = followers.add(call.client, call.words[1], offset);
  return error.empty() ? Outcome::done : call.refuse(error);
}

Outcome run_coterie_followers(LocalCall& call) {
  if (call.words.size() == 4 && same_word(call.words[2], "wait")) return await_followers(call);
  if (call.words.size() != 2) return call.refuse(syntax_error);
  if (!may_hear_of_all_keys(call.client.info()))
    return call.refuse("NOPERM the list names keys: the user must be allowed to read all (%R~*)");
  const auto& all = call.services.followers().all();
  const auto refused = call.services.followers().refused();
  const Instant now = call.services.now().monotonic;
  call.reply.array(all.size() + refused.size());
  for (const auto& [id, one] : all) {
    describe_follower({one.who(), one.complete_at() ? "following" : "starting", one.has_resumed(),
                       one.complete_at(), one.losses()},
                      now, call.reply);
  }
  for (const Setbacks::Setback* one : refused)
    describe_follower({one->who, "refused", false, std::nullopt, one->losses}, now, call.reply);
  return Outcome::done;
}

std::vector<ShownReplica> shown_followers(const Services& services) {
  std::vector<ShownReplica> shown;
  for (const auto& [id, one] : services.followers().all()) {
    if (!one.has_begun()) continue;
    const Duration silence = services.now().monotonic - one.acknowledged_at();
    shown.push_back({one.who().host, one.who().port, one.is_online(),
                     static_cast<int64_t>(one.complete_up_to().value),
                     one.is_online() ? silence.ms() / 1'000 : 0});
  }
  return shown;
}

// Clients such as Redisson wait for as many replicas as INFO shows.
bool awaits_followers(LocalCall& call, const node::ReplicasWanted& wanted) {
  SyncClients& followers = call.services.followers();
  if (wanted.synced || followers.all().empty()) return false;
  const Topology topology(call.services);
  const int64_t nodes = std::ranges::count_if(topology.members, [&](const Endpoint& one) {
    return one.node != topology.self.node && (one.online || one.draining);
  });
  if (wanted.others <= nodes) return false;
  followers.await_count(call.client, wanted, nodes);
  return true;
}

bool take_option_of_follower(LocalCall& call, std::string_view option, std::string_view value) {
  SyncClients& followers = call.services.followers();
  const ClientInfo& client = call.client.info();
  if (!client.follows) return followers.greeting_of(client.id).take(option, value);
  if (uint64_t offset = 0; same_word(option, "ack") && state::parse_unsigned(value, offset))
    followers.on_acknowledged(client.id, offset);
  return true;
}

bool is_no_acknowledgement(Words args) { return args.empty() || !same_word(args[0], "ack"); }

}  // namespace coterie::server
