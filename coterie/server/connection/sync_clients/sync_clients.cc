// See sync_clients.h.
#include "coterie/server/connection/sync_clients/sync_clients.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {
constexpr std::string_view sync_denied_error =
    "NOPERM a follower holds all data, as a backup does: its user needs %R~* &* +coterie|backup";
}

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
  const SyncGreeting& greeting = greeting_of(info.id);
  const Result<state::rdb::Target> target = greeting.target();
  if (!target) return target.error().message;
  if (const std::string reason = obstacle(); !reason.empty()) return "NOMASTERLINK " + reason;
  const uint64_t seed = context_.process().random_bits().value_or(
      mix_seed(context_.view().summary().applied.value, info.id));
  sync_clients_.try_emplace(info.id, context_, marks_, client,
                            FollowRequest{greeting.address(info.remote), greeting.target_name(),
                                          *target, std::string(history), offset},
                            seed);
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
}

void SyncClients::forget(ClientId id) {
  greetings_.erase(id);
  sync_clients_.erase(id);
  waits_.erase(id);
}

void SyncClients::await(Client& client, Duration timeout) {
  Waiting& wait = waits_[client.info().id];
  wait = {client.pipeline().answer_later(), context_.now().monotonic + timeout, {}};
  for (auto& [id, follower] : sync_clients_) wait.rounds[id] = follower.ask_for_iteration();
}

Reply SyncClients::answer_to(const Waiting& wait) const {
  Reply answer = reply_ok();
  for (const auto& [id, iteration] : wait.rounds) {
    const auto found = sync_clients_.find(id);
    if (found == sync_clients_.end())
      return reply_error(
          "TRYAGAIN a follower has left: see COTERIE FOLLOWERS, and this node's log");
    const SyncClient& follower = found->second;
    const FollowRequest& who = follower.request();
    if (follower.acknowledged_iteration() < iteration) {
      if (context_.now().monotonic < wait.deadline) return {};
      return reply_error(fmt::format("TRYAGAIN {} has not caught up yet", who.address));
    }
    if (follower.losses().empty()) continue;
    answer = reply_error(fmt::format(
        "INCOMPLETE {} has caught up, but {} cannot hold all data: see COTERIE FOLLOWERS",
        who.address, who.target_name));
  }
  return answer;
}

void SyncClients::tend() {
  for (auto& [id, follower] : sync_clients_)
    may_follow(follower.client()) ? follower.turn() : follower.end(sync_denied_error);
  std::erase_if(sync_clients_, [](const auto& one) { return one.second.has_ended(); });

  const node::MemoryPressure pressure = context_.view().memory_pressure();
  marks_.forget_unused(context_.now().monotonic,
                       seconds(pressure == node::MemoryPressure::none ? 300 : 10));

  std::erase_if(waits_, [&](const auto& one) {
    const Reply answer = answer_to(one.second);
    if (!answer.empty()) clients_.find(one.first)->on_answer(one.second.sequence, answer);
    return !answer.empty();
  });
}

}  // namespace coterie::server
