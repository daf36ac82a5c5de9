// See failovers.h. The push messages have the form that redis-py and node-redis read.
#include "coterie/server/connection/topology/failovers.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/node/messages/catalog.h"
#include "coterie/server/state/data/standby.h"

namespace coterie::server {

namespace {

constexpr std::string_view the_only_shard = "[\"1\"]";
// ioredis gives up for good if +switch-master comes while it waits for the primary's address.
constexpr Duration announce_delay = milliseconds(500);
// The writes under way are answered by then, and the other cluster has usually been promoted.
constexpr Duration dismissal_delay = milliseconds(300);

bool takes_pushes(const Client& connection) {
  return connection.info().protocol == resp::Protocol::resp3;
}

// Libraries keep their cache when they move, but the new node would not know what is in it.
bool keeps_a_cache_valid(const ClientInfo& client) {
  return client.tracking || client.redirect_token != 0;
}

// Libraries move by swapping the socket for a new one: what the old one has set up since its
// handshake would be lost unnoticed. A closed connection they notice. Clients of the cluster port
// follow the slots instead.
bool can_move(const Client& connection) {
  const ClientInfo& client = connection.info();
  return takes_pushes(connection) && !connection.subscriptions().any() &&
         !connection.pipeline().blocked() && !connection.transaction().active() &&
         connection.watches().empty() && !keeps_a_cache_valid(client) && !client.monitor &&
         !client.bounded_reads && client.replies == ClientInfo::Replies::on && !client.direct;
}

Payload failover_message(bool begins, int64_t number, Duration patience) {
  ReplyBuilder out;
  out.push(begins ? 4 : 3);
  out.bulk(begins ? "FAILING_OVER" : "FAILED_OVER");
  out.integer(number);
  if (begins) out.integer(patience.ns / seconds(1).ns);
  out.bulk(the_only_shard);
  return out.take();
}

}  // namespace

void Failovers::turn() {
  const NodeId leader = context_.view().leader();
  if (leader) lost_at_.reset();
  if (!leader && !lost_at_) lost_at_ = context_.now().monotonic;
  if (leader != leader_) {
    if (leader_) push_failover(true);
    leader_ = leader;
    if (leader) {
      push_failover(false);
      announce_at_ = context_.now().monotonic + (announced_ ? announce_delay : Duration{});
      announce_up_to_ = youngest_client();
    }
  }
  follow_role();
  if (context_.now().monotonic >= dismiss_at_) dismiss_clients();
  if (leader && is_standby_ != true && context_.now().monotonic >= announce_at_)
    announce(Topology(context_).primary);
  if (waiting_.empty() || electing()) return;
  for (const Waiting& waiting : std::exchange(waiting_, {})) {
    Client* connection = clients_.find(waiting.client);
    if (connection == nullptr) continue;
    ReplyBuilder reply;
    waiting.describe(Topology(context_, connection), reply);
    connection->on_answer(waiting.sequence, reply.take());
  }
}

ClientId Failovers::youngest_client() const {
  return clients_.all().empty() ? 0 : clients_.all().rbegin()->first;
}

void Failovers::follow_role() {
  const node::Catalog* catalog = context_.view().catalog();
  if (catalog == nullptr) return;
  const bool is_standby = state::is_standby(catalog->data());
  if (std::exchange(is_standby_, is_standby) != !is_standby) return;
  if (!is_standby) {
    announced_ = Endpoint{.node = {}, .id = {}, .host = "?"};
    announce_at_ = context_.now().monotonic + announce_delay;
    announce_up_to_ = youngest_client();
  } else if (!state::is_partial_standby(catalog->data())) {  // otherwise it was no one's primary
    dismiss_at_ = context_.now().monotonic + dismissal_delay;
    dismiss_up_to_ = youngest_client();
  }
}

void Failovers::dismiss_clients() {
  dismiss_at_ = Instant::never();
  if (is_standby_ != true) return;
  for (const auto& [id, client] : clients_.all()) {
    const ClientInfo& info = client->info();
    const bool has_chosen_the_primary =
        info.uses_data || (client->subscriptions().any() && info.use != ClientInfo::Use::sentinel);
    if (id > dismiss_up_to_ || !has_chosen_the_primary || info.reads_backup || info.follows)
      continue;
    client->pipeline().blocked() ? close(*client) : client->close_when_sent();
  }
}

bool Failovers::electing() const {
  return !context_.view().leader() && (!lost_at_ || context_.now().monotonic - *lost_at_ <
                                                        context_.settings().election_patience);
}

bool Failovers::majority_lost() const {
  return lost_at_ && context_.now().monotonic - *lost_at_ >= context_.settings().election_patience;
}

Outcome Failovers::reply_about_primary(LocalCall& call, Describe describe) {
  if (!call.in_transaction && electing()) {
    waiting_.push_back(
        {call.client.info().id, call.client.pipeline().answer_later(), std::move(describe)});
  } else {
    describe(Topology(context_, &call.client), call.reply);
  }
  return Outcome::done;
}

// Libraries count the two messages, so each listener gets both or none. One that moves might leave
// between the two.
void Failovers::push_failover(bool begins) {
  const Payload message =
      failover_message(begins, ++last_number_, context_.settings().election_patience);
  for (auto& [client, listener] : listeners_) {
    Client& connection = *clients_.find(client);
    if (takes_pushes(connection) && !listener.moving &&
        std::exchange(listener.failing_over, begins) != begins)
      connection.deliver(message);
  }
}

void Failovers::end_failover(Client& connection, Listener& listener) {
  if (std::exchange(listener.failing_over, false) && takes_pushes(connection))
    connection.deliver(
        failover_message(false, ++last_number_, context_.settings().election_patience));
}

void Failovers::stop_notifying(Client& connection) {
  if (auto listener = listeners_.extract(connection.info().id))
    end_failover(connection, listener.mapped());
}

void Failovers::stop_notifying_all() {
  while (!listeners_.empty()) stop_notifying(*clients_.find(listeners_.begin()->first));
}

// A client that waits for replies, or does not read them, must not be able to put off its end.
void Failovers::close(Client& connection) {
  const auto listener = listeners_.find(connection.info().id);
  if (listener != listeners_.end() && listener->second.failing_over &&
      !connection.pipeline().waiting() && connection.output_bytes() == 0) {
    stop_notifying(connection);
    return connection.close_when_sent();
  }
  connection.close_at_once();
  connection.touch();
}

void Failovers::announce(const Endpoint& primary) {
  announce_at_ = Instant::never();
  const std::optional<Endpoint> former = std::exchange(announced_, primary);
  if (!former || former->node == primary.node) return;
  const std::string& name = context_.settings().sentinel_name;
  publish_(
      "+switch-master",
      fmt::format("{} {} {} {} {}", name, former->host, former->port, primary.host, primary.port),
      announce_up_to_);
  if (!former->node) return;
  publish_("+slave",
           fmt::format("slave {} {} {} @ {} {} {}", former->address(), former->host, former->port,
                       name, primary.host, primary.port),
           announce_up_to_);
}

void Failovers::notify(const ClientInfo& client, bool wants_endpoint) {
  Listener& listener = listeners_[client.id];
  listener.wants_endpoint = wants_endpoint;
  listener.choices = Choices(client);
}

void Failovers::end_moving() {
  moving_number_ = 0;
  for (auto& [client, listener] : listeners_) listener.moving = false;
}

bool Failovers::move_clients() {
  const Topology topology(context_);
  const std::vector<Endpoint> nodes = topology.all();
  const auto target = std::find_if(nodes.begin(), nodes.end(), [&](const Endpoint& node) {
    return node.online && !node.draining && node.node != topology.self.node;
  });
  if (target == nodes.end()) return false;
  // A pool knows by the number that its connections tell it of one event.
  if (moving_number_ == 0) moving_number_ = ++last_number_;
  // Libraries ask by themselves, also from behind a proxy: only a chosen personality says that they
  // can reach every node. node-redis splits the endpoint at its first colon, so not for IPv6.
  const bool may_name_target = context_.settings().personality != Personality::any &&
                               target->host.find(':') == std::string::npos;
  bool any = false;
  for (auto& [client, listener] : listeners_) {
    Client& connection = *clients_.find(client);
    if (listener.wants_endpoint && !may_name_target) continue;
    if (listener.moving && keeps_a_cache_valid(connection.info())) {  // since it was told to move
      connection.close_when_sent();
    } else if (!listener.moving && can_move(connection) &&
               listener.choices == Choices(connection.info())) {
      end_failover(connection, listener);
      listener.moving = true;
      ReplyBuilder out;
      out.push(4);
      out.bulk("MOVING");
      out.integer(moving_number_);
      out.integer(moving_seconds);
      if (listener.wants_endpoint) {
        out.bulk(target->address());
      } else {
        out.null();
      }
      connection.deliver(resp::convert(out.take(), resp::Protocol::resp3));
    }
    any = any || listener.moving;
  }
  return any;
}

}  // namespace coterie::server
