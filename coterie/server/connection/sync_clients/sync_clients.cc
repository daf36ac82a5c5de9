// See sync_clients.h.
#include "coterie/server/connection/sync_clients/sync_clients.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {
constexpr std::string_view sync_denied_error =
    "NOPERM a follower holds all data, as a backup does: its user needs %R~* &* +coterie|backup";
// For so long the nodes keep a copy for a follower that is away, or is refused.
constexpr Duration resumption_limit = seconds(300);

int64_t replicas_in(const Reply& reply) {
  return state::parse_integer(reply.view().substr(1, reply.size() - 3)).value_or(0);
}
}  // namespace

bool SyncClients::may_follow(const ClientInfo& client) const {
  if (client.account == nullptr) return client.authenticated;
  const std::string_view backup[] = {"coterie", "backup", "snapshot"};
  return may_read_everything(client) &&
         !denial_of(context_, *client.account, *context_.commands().find(backup), backup);
}

std::string SyncClients::obstacle() const {
  const node::Catalog* state = context_.view().catalog();
  if (context_.settings().witness) return std::string(node::witness_error);
  if (state == nullptr || !context_.view().summary().applied)
    return "this node has not joined its cluster yet";
  if (sync_clients_.size() >= sync_clients_max)
    return fmt::format("this node has {} followers already: use another node", sync_clients_max);
  const state::ShardMap* map = state::shard_map(state->data());
  if (map == nullptr) return {};
  for (const state::GroupRecord& group : map->groups) {
    if (!state::slot_set_of(group.slots).all()) continue;
    if (group.id == state::control_group || std::ranges::count(group.members, context_.node()) > 0)
      return {};
    return fmt::format("this node does not hold group {}: follow one of the nodes {}", group.id,
                       fmt::join(group.members, ", "));
  }
  return std::string(state::several_groups_error);
}

std::string SyncClients::add(Client& client, std::string_view history, uint64_t offset) {
  ClientInfo& info = client.info();
  if (!may_follow(info)) return std::string(sync_denied_error);
  const FollowerIdentity who = greeting_of(info.id).identity(info.remote);
  const Result<state::rdb::Target> target = who.target();
  if (!target) return target.error().message;
  if (const std::string reason = obstacle(); !reason.empty()) return "NOMASTERLINK " + reason;
  const Instant now = context_.now().monotonic;
  if (const Setbacks::Setback* earlier = setbacks_.on_asked(who, now)) {
    if (now < earlier->retry_at) return "NOMASTERLINK " + earlier->reason;
    if (now - earlier->first_at > resumption_limit) history = {};
  }
  const uint64_t seed = context_.process().random_bits().value_or(
      mix_seed(context_.view().summary().applied.value, info.id));
  sync_clients_.try_emplace(info.id, context_, marks_, client,
                            FollowRequest{who, *target, std::string(history), offset}, seed);
  info.follows = true;
  info.replies = ClientInfo::Replies::off;
  return {};
}

void SyncClients::on_acknowledged(ClientId id, uint64_t offset) {
  if (const auto found = sync_clients_.find(id); found != sync_clients_.end())
    found->second.on_acknowledged(offset);
}

void SyncClients::on_reply(node::Ticket ticket, const Reply& reply) {
  for (auto& [id, follower] : sync_clients_) follower.on_reply(ticket, reply);
  for (auto& [id, wait] : waits_) {
    if (wait.ticket != ticket) continue;
    wait.ticket = 0;
    wait.nodes = replicas_in(reply);
    context_.want_turn();
  }
}

void SyncClients::forget(ClientId id) {
  greetings_.erase(id);
  if (const auto follower = sync_clients_.extract(id)) note_end(follower.mapped());
  if (const auto wait = waits_.extract(id); wait && wait.mapped().ticket != 0)
    context_.gateway().cancel(wait.mapped().ticket);
}

// Only the first few of a series are logged.
void SyncClients::note_end(const SyncClient& follower) {
  const FollowerIdentity& who = follower.who();
  const Instant now = context_.now().monotonic;
  setbacks_.forget_old(now);
  if (!follower.refusal().empty()) {
    if (setbacks_.add(who, follower.refusal(), follower.losses(), now).count > 1) return;
    context_.warn(fmt::format("follower {} is refused ({}), because {}", who.address(),
                              fmt::join(follower.losses(), "; "), follower.refusal()));
  } else if (follower.has_begun() && !follower.is_online()) {
    constexpr std::string_view reason =
        "it has not loaded its last full copy: see its own log. Redis can follow from 7.0 on";
    const uint64_t count = setbacks_.add(who, std::string(reason), {}, now).count;
    if (count == 2)
      context_.warn(fmt::format("follower {} must wait for each further copy, because {}",
                                who.address(), reason));
  }
}

std::vector<const Setbacks::Setback*> SyncClients::refused() const {
  std::vector<const Setbacks::Setback*> found;
  for (const auto& [address, one] : setbacks_.all()) {
    const auto is_it = [&](const auto& other) { return other.second.who().address() == address; };
    if (one.is_current(context_.now().monotonic) && std::ranges::none_of(sync_clients_, is_it))
      found.push_back(&one);
  }
  return found;
}

void SyncClients::await(Client& client, Duration timeout) {
  Waiting& wait = waits_[client.info().id];
  wait = {client.pipeline().answer_later(), context_.now().monotonic + timeout, {}};
  for (auto& [id, follower] : sync_clients_) wait.rounds[id] = follower.ask_for_iteration();
}

void SyncClients::await_count(Client& client, const node::ReplicasWanted& wanted, int64_t nodes) {
  Waiting& wait = waits_[client.info().id];
  wait = {client.pipeline().answer_later(),
          wanted.timeout ? context_.now().monotonic + *wanted.timeout : Instant::never(),
          {},
          wanted.others};
  wait.ticket = context_.durability().await_replicas({.others = nodes, .timeout = wanted.timeout});
  if (wait.ticket == 0) wait.nodes = replicas_in(context_.durability().count_replicas(false));
  context_.want_turn();
}

Reply SyncClients::count_for(Waiting& wait) {
  int64_t count = wait.nodes;
  for (auto& [id, follower] : sync_clients_) {
    if (!wait.rounds.contains(id)) wait.rounds[id] = follower.ask_for_iteration();
    count += follower.acknowledged_iteration() >= wait.rounds[id] ? 1 : 0;
  }
  if (wait.ticket != 0 || (count < *wait.wanted && context_.now().monotonic < wait.deadline))
    return {};
  return Payload::copy_of(fmt::format(":{}\r\n", count));
}

Reply SyncClients::answer_to(const Waiting& wait) const {
  if (const auto all = refused(); !all.empty())
    return reply_error(
        fmt::format("TRYAGAIN {} is refused, because {}", all[0]->who.address(), all[0]->reason));
  Reply answer = reply_ok();
  for (const auto& [id, iteration] : wait.rounds) {
    const auto found = sync_clients_.find(id);
    if (found == sync_clients_.end())
      return reply_error(
          "TRYAGAIN a follower has left: see COTERIE FOLLOWERS, and this node's log");
    const SyncClient& follower = found->second;
    const FollowerIdentity& who = follower.who();
    if (follower.acknowledged_iteration() < iteration) {
      if (context_.now().monotonic < wait.deadline) return {};
      return reply_error(fmt::format("TRYAGAIN {} has not caught up yet", who.address()));
    }
    if (follower.losses().empty()) continue;
    answer = reply_error(fmt::format(
        "INCOMPLETE {} has caught up, but {} cannot hold all data: see COTERIE FOLLOWERS",
        who.address(), who.target_name));
  }
  return answer;
}

void SyncClients::tend() {
  for (auto& [id, follower] : sync_clients_)
    may_follow(follower.client()) ? follower.turn() : follower.end(sync_denied_error);
  std::erase_if(sync_clients_, [&](const auto& one) {
    if (one.second.complete_at()) setbacks_.clear(one.second.who());
    if (one.second.has_ended()) note_end(one.second);
    return one.second.has_ended();
  });

  const node::MemoryPressure pressure = context_.view().memory_pressure();
  marks_.forget_unused(context_.now().monotonic,
                       pressure == node::MemoryPressure::none ? resumption_limit : seconds(10));

  for (auto one = waits_.begin(); one != waits_.end();) {
    Waiting& wait = one->second;
    const Reply answer = wait.wanted ? count_for(wait) : answer_to(wait);
    if (answer.empty()) {
      ++one;
      continue;
    }
    const auto ended = waits_.extract(one++);
    clients_.find(ended.key())->on_answer(ended.mapped().sequence, answer);
  }
}

}  // namespace coterie::server
