// See pubsub.h.
#include "coterie/server/connection/pubsub/pubsub.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

// One message in the form that each protocol wants; made when first wanted.
namespace {
class Message {
 public:
  explicit Message(Reply canonical) : canonical_(std::move(canonical)) {}
  const Payload& in(resp::Protocol protocol) {
    if (protocol == resp::Protocol::resp3) return canonical_;
    if (resp2_.empty()) resp2_ = resp::convert(canonical_, resp::Protocol::resp2);
    return resp2_;
  }

 private:
  Reply canonical_;
  Payload resp2_;
};

// The key that a keyspace notification is about. None: the channel is not one of theirs.
std::optional<std::string_view> notified_key(std::string_view channel, std::string_view message) {
  if (channel.starts_with("__keyevent@")) return message;
  if (!channel.starts_with("__keyspace@")) return std::nullopt;
  const size_t colon = channel.find(':');
  return colon == channel.npos ? channel : channel.substr(colon + 1);
}
}  // namespace

static_assert(ConnectionLimits{}.subscribed_names_bytes_max <=
              state::SessionSubscribers::bytes_max);

// Every replica holds the names of all nodes, so a node may use only its share of the working
// memory. Empty: there is room for `name`.
std::string PubSub::no_room_error(Subscription kind, std::string_view name) const {
  if (subscriptions_.subscribers(name, kind) != nullptr) return {};
  const node::Catalog* local = context_.view().catalog();
  const uint64_t limit = context_.limits().subscribed_names_bytes_max;
  const uint64_t share = local == nullptr || local->settings().memory_ceiling == 0
                             ? limit
                             : state::subscribed_bytes_of_nodes(local->data()) / context_.nodes();
  const uint64_t bound = std::min(limit, share);
  if (subscriptions_.bytes() + Subscriptions::bytes_of(name) <= bound) return {};
  return fmt::format(
      "ERR too many subscriptions on this node: the different names, and {} bytes for each, take "
      "at "
      "most {} bytes{}",
      Subscriptions::bytes_of({}), bound,
      share < limit
          ? ", this node's share under the cluster's memory ceiling. Use fewer or shorter "
            "names, or give the smallest node more memory"
          : "");
}

std::string PubSub::subscribe(Client& client, Subscription kind, std::string_view name) {
  ClientSubscriptions& own = client.subscriptions();
  if (own.of(kind).contains(name)) return {};
  const size_t bytes = name.size() + subscription_overhead;
  if (const size_t bound = context_.limits().subscription_bytes_max; own.bytes() + bytes > bound) {
    COTERIE_COVERAGE_MARK("a client has too many subscriptions");
    return fmt::format(
        "ERR too many subscriptions: their names, and {} bytes for each, take at most {} bytes",
        subscription_overhead, bound);
  }
  if (std::string error = no_room_error(kind, name); !error.empty()) return error;
  own.add(kind, name);
  subscriptions_.add(kind, name, client.info().id);
  subscription_reports_.changed(kind, name, &client);
  return {};
}

void PubSub::unsubscribe(Client& client, Subscription kind, std::string_view name) {
  ClientSubscriptions& own = client.subscriptions();
  const auto found = own.of(kind).find(name);
  if (found == own.of(kind).end()) return;
  subscriptions_.remove(kind, name, client.info().id);
  subscription_reports_.changed(kind, name, &client);
  own.remove(kind, found);
}

void PubSub::remove_all(Client& client, Client* waiting) {
  for (const Subscription kind :
       {Subscription::channel, Subscription::pattern, Subscription::shard_channel}) {
    for (const std::string& name : client.subscriptions().of(kind)) {
      subscriptions_.remove(kind, name, client.info().id);
      subscription_reports_.changed(kind, name, waiting);
    }
  }
  client.subscriptions() = {};
}

// Who subscribes to * at a server does not expect the events of a Sentinel.
void PubSub::deliver_sentinel_event(std::string_view channel, std::string_view message,
                                    ClientId youngest) {
  const Personality personality = context_.settings().personality;
  if (personality == Personality::sentinel) deliver(channel, message, Audience::all, youngest);
  if (personality == Personality::any)
    deliver(channel, message, Audience::without_wildcard, youngest);
}

// A node has the messages of an entry before its replies, but Redis answers the publisher first.
void PubSub::hand_to(Client& client, const Payload& message) {
  if (client.closed() || !client.info().authenticated) return;
  const ReplyQueue& replies = client.pipeline().replies();
  const state::CommandDefinition* next = replies.empty() ? nullptr : replies.front().timed;
  if (next == nullptr || client.outbox().awaits_reply() ||
      !(next->reach == state::Reach::script || next->has(state::flag_runs_transaction) ||
        next->has(state::flag_pubsub)))
    return client.deliver(message);
  client.deliver_behind_reply(message);
  awaiting_replies_.push_back(client.info().id);
  context_.want_turn();
}

void PubSub::stop_awaiting_replies() {
  for (const ClientId id : std::exchange(awaiting_replies_, {})) {
    if (Client* client = clients_.find(id)) client->stop_awaiting_reply();
  }
}

void PubSub::deliver(std::string_view channel, std::string_view message, Audience audience,
                     ClientId youngest) {
  const bool shard = audience == Audience::shard;
  const Subscription kind = shard ? Subscription::shard_channel : Subscription::channel;
  const auto send = [&](const std::set<ClientId>& clients, Message& form) {
    for (ClientId id : clients) {
      if (id > youngest) break;
      Client* client = clients_.find(id);
      COTERIE_ASSERT(client != nullptr);
      if (audience == Audience::ordinary_port && client->info().direct) continue;
      if (client->info().account != nullptr && !shard) {
        const auto key = notified_key(channel, message);
        if (key && !may_hear_of(client->info(), *key)) continue;
      }
      hand_to(*client, form.in(client->info().protocol));
      ++counters_.messages_delivered;
    }
  };
  if (const std::set<ClientId>* direct = subscriptions_.subscribers(channel, kind)) {
    ReplyBuilder out(channel.size() + message.size() + 64);
    out.push(3);
    out.bulk(shard ? "smessage" : "message");
    out.bulk(channel);
    out.bulk(message);
    Message form(out.take());
    send(*direct, form);
  }
  if (shard) return;
  subscriptions_.each_matching(
      channel, [&](std::string_view pattern, const std::set<ClientId>& clients) {
        if (audience == Audience::without_wildcard && pattern.starts_with('*')) return;
        ReplyBuilder out(pattern.size() + channel.size() + message.size() + 80);
        out.push(4);
        out.bulk("pmessage");
        out.bulk(pattern);
        out.bulk(channel);
        out.bulk(message);
        Message form(out.take());
        send(clients, form);
      });
}

}  // namespace coterie::server
