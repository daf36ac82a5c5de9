// See hub.h.
#include "coterie/server/connection/hub.h"

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/connection/access/protection.h"
#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/client_limits.h"
#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/clients/loading.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/commands/client_commands.h"
#include "coterie/server/connection/commands/migration.h"
#include "coterie/server/connection/pubsub/pubsub.h"
#include "coterie/server/connection/pubsub/redirects.h"
#include "coterie/server/connection/pubsub/tracking.h"
#include "coterie/server/connection/services/node_share.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/sync_clients/sync_clients.h"
#include "coterie/server/connection/topology/drain.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/commands/publish.h"

namespace coterie::server {

namespace {

constexpr std::string_view clients_max_error = "ERR max number of clients reached";

class NoSocket final : public StreamHost {
  void touch() override {}
  size_t unsent_bytes() const override { return 0; }
};

}  // namespace

Hub::Hub(Settings settings) : Services(std::move(settings), command_table()) {
  permissions().describe_client = [this](const Client& client) {
    return describe_client(*this, client);
  };
}

std::unique_ptr<Connection> Hub::connection_from(std::string_view remote, StreamHost& host) {
  ClientInfo info;
  info.id = clients().take_id();
  info.remote = remote;
  info.direct = host.socket().cluster_port;
  info.created = info.last_active = now().monotonic;
  return std::make_unique<Connection>(*this, std::move(info), host);
}

std::unique_ptr<Connection> Hub::accept_job(std::string_view remote, StreamHost& host) {
  std::unique_ptr<Connection> connection = connection_from(remote, host);
  ++counters().connections_accepted;
  clients().add(connection->info().id, *connection);
  logins().log_in(*connection, state::Users::of_jobs(), LoginMethod::implicit);
  connection->info().no_evict = true;
  return connection;
}

std::unique_ptr<Connection> Hub::accept(std::string_view remote, StreamHost& host) {
  std::unique_ptr<Connection> connection = connection_from(remote, host);
  // A node that has just started may yet learn of users: then admission decides.
  const bool decided = !logins().guards_start();
  if (decided && logins().is_closed_to(remote) && host.socket().certificate_user.empty()) {
    connection->turn_away(protected_mode_error);
  } else if (clients().all().size() >= limits().clients_max) {
    connection->turn_away(clients_max_error);
  } else if (const std::string error = tenants().connection_refusal(remote); !error.empty()) {
    connection->turn_away(error);
  }
  if (connection->closed()) {
    ++counters().connections_rejected;
    return connection;
  }
  ++counters().connections_accepted;
  tenants().connected(*connection);
  clients().add(connection->info().id, *connection);
  logins().log_in_implicitly(*connection);  // admission reports a refusal
  return connection;
}

void Hub::turn(Now now) {
  set_time(now);
  follow_cluster_size();
  pubsub().stop_awaiting_replies();
  measurements().response_times.end_input(now.monotonic);
  if (traffic().sample_if_due(now.monotonic)) {
    close_idle(*this);
    search_cursors().close_idle(now.monotonic);
  }
  scheduler().end_pause_if_over();
  scheduler().follow_scripts();
  scheduler().check_load();
  share_output(*this);
  share_input(*this);
  tenants().release_throttled();
  tend_export(*this);
  followers().turn();
  failovers().turn();
  share().turn();
  drain().turn();
  logins().turn();
  scheduler().resume_held();
  bounded_reads().turn();
  tracking().turn();
  redirects().turn();
  subscription_reports().turn();
  other_nodes().end_turn();
  tenants().await_next_release();
}

void Hub::on_reply(node::Ticket ticket, Reply reply) {
  std::pair<node::Ticket, node::Response> one(ticket, std::move(reply));
  on_replies({&one, 1});
}

// The replies of a pipeline follow each other: their client is looked after once for all.
void Hub::on_replies(std::span<std::pair<node::Ticket, node::Response>> replies) {
  measurements().response_times.set_time(process().monotonic());
  const bool is_loading = is_loading_import(view().catalog());
  Client* answered = nullptr;
  const auto end_answers = [&] {
    if (answered != nullptr) std::exchange(answered, nullptr)->end_answers();
  };
  for (auto& [ticket, reply] : replies) {
    if (const Requests::Expected* found = requests().expected(ticket)) {
      const auto [client, sequence] = *found;
      requests().forget(ticket);
      if (client != answered) end_answers();
      // A node that was behind has admitted the read before it knew of the import.
      if (is_loading && client->pipeline().is_kept_from_import(sequence)) [[unlikely]]
        reply = reply_error(importing_error(view().catalog()));
      if (client->pipeline().take_answer(sequence, std::move(reply))) answered = client;
    } else {  // the node itself has asked, or the client is gone
      subscription_reports().on_reply(ticket, reply);
      followers().on_reply(ticket, reply);
      logins().on_reply(ticket, reply);
      bounded_reads().on_reply(ticket, reply);
    }
    if (!scheduler().overloaded()) continue;
    end_answers();
    scheduler().check_load();
  }
  end_answers();
  pubsub().stop_awaiting_replies();
}

void Hub::on_published(const Payload& channel, const Payload& message) {
  logins().follow_users();
  pubsub().deliver(channel.view(), message.view(), Audience::all);
}

void Hub::on_shard_published(const Payload& channel, const Payload& message) {
  logins().follow_users();
  pubsub().deliver(channel.view(), message.view(), Audience::shard);
}

void Hub::on_group_message(GroupId group, const Payload& channel, const Payload& message,
                           bool is_for_shard_channel) {
  if (is_for_shard_channel && channel.view() == state::event_claims_channel)
    return share().announcers().take_claim(group, message.view());
  if (is_for_shard_channel) return on_shard_published(channel, message);
  const bool is_for_all = !is_event_channel(channel.view()) || share().announces_events_of(group);
  logins().follow_users();
  pubsub().deliver(channel.view(), message.view(),
                   is_for_all ? Audience::all : Audience::ordinary_port);
}

void Hub::on_removed_keys(GroupId group, const node::RemovedKeys& removed) {
  share().count(group, removed);
}

// As in Redis, the end of its connection is how a listener learns that it has missed something.
void Hub::on_gap(node::Gap gap) {
  if (gap == node::Gap::commands_and_messages) share().announcers().forget_claims();
  size_t closed = 0;
  for (const auto& [id, client] : clients().all()) {
    const bool subscribes =
        gap == node::Gap::commands_and_messages && client->subscriptions().any();
    if (client->closed() || !(subscribes || client->info().monitor)) continue;
    failovers().close(*client);
    ++closed;
  }
  if (closed == 0) return;
  warn("subscribers or monitors closed, because this node may have missed something for them: " +
       std::to_string(closed));
}

bool Hub::tracks_keys(node::Ticket ticket) {
  const Client* client = requests().requester(ticket);
  return client != nullptr && client->info().tracking;
}

void Hub::on_key_accesses() {
  logins().end_of_applying();
  scheduler().follow_cluster_pause();
  bounded_reads().end_of_applying();
  if (!activity().accesses.empty()) tracking().take_accesses();
  for (const state::Published& one : std::exchange(activity().published, {}))
    on_published(one.channel, one.message);
}

Payload Hub::on_question(const std::vector<std::string>& words) {
  if (auto answer = redirects().on_question(words)) return *std::move(answer);
  for (const Correspondent& one : correspondents_) {
    if (auto answer = one.on_question(words)) return *std::move(answer);
  }
  if (ProtectionBoard* board = settings().protections) {
    if (auto answer = board->on_question(words)) return *std::move(answer);
  }
  ReplyBuilder reply;
  // The client of the other node, as the function of its command sees it. Clients does not list it.
  NoSocket host;
  Connection client(*this, {}, host);
  const std::vector<std::string_view> views(words.begin(), words.end());
  LocalCall call{*this, client, views, reply};
  Payload answer = other_nodes().on_question(call);
  client.on_disconnect();
  return answer;
}

void Hub::on_answers(node::Ticket ticket, const std::vector<Payload>& answers) {
  for (const Correspondent& one : correspondents_) {
    if (one.on_answers(ticket, answers)) return;
  }
  ProtectionBoard* board = settings().protections;
  if (board != nullptr && board->on_answers(ticket, answers)) return;
  if (!redirects().on_answers(ticket, answers)) other_nodes().on_answers(ticket, answers);
}

node::DrainProgress Hub::drain_progress() const { return drain().progress(); }

state::Observer* Hub::observer() { return &recorder(); }

}  // namespace coterie::server
