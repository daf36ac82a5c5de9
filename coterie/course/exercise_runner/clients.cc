// See clients.h.
#include "coterie/course/exercise_runner/clients.h"

#include <fmt/format.h>

namespace coterie::exercise {

namespace {

constexpr Duration pause_max = milliseconds(160);
constexpr double share_on_beat = 0.3;
constexpr Duration resend_interval = milliseconds(50);
// Longer than a reply that left before the crash is under way.
constexpr Duration crash_noticed_after = milliseconds(10);

}  // namespace

Clients::Clients(const Setup& setup, Cluster& cluster, Workload& workload)
    : exercise_(*setup.exercise), cluster_(cluster), workload_(workload) {
  Random random(hash_of("clients", setup.seed));
  clients_.reserve(exercise_.clients);
  for (uint32_t i = 0; i < exercise_.clients; ++i)
    clients_.push_back({i + 1, cluster.nodes()[i % exercise_.nodes], random.fork()});
  cluster.on_reply = [this](uint32_t client, const json::object& reply) {
    receive(clients_[client - 1], reply);
  };
  cluster.on_crash = [this](NodeId node) {
    for (Client& client : clients_) {
      if (client.node == node) notice_crash(client);
    }
  };
}

// Short where a node may stay silent, so that its clients go on asking.
Duration Clients::timeout() const {
  return exercise_.availability == Availability::majority ? milliseconds(500) : seconds(5);
}

void Clients::begin(Mode mode) {
  mode_ = mode;
  active_ = clients_.size();
  for (Client& client : clients_) pause(client);
}

void Clients::stop() {
  mode_ = Mode::stopped;
  cluster_.run_until([this] { return idle(); }, timeout() + pause_max);
}

// Races between nodes need requests that arrive together. So the first request of each client, and
// a share of the others, waits for a beat that all clients have in common.
Duration Clients::pause_time(Client& client) {
  if (mode_ == Mode::final_requests) return pause_max;
  if (exercise_.nodes > 1 && (client.last_id == 0 || client.random.chance(share_on_beat)))
    return Duration{pause_max.ns - cluster_.now().ns % pause_max.ns};
  return Duration{client.random.between(1, pause_max.ns)};
}

void Clients::pause(Client& client) {
  cluster_.after(pause_time(client), [this, &client] { ask(client); });
}

void Clients::ask(Client& client) {
  if (mode_ != Mode::stopped && !cluster_.running(client.node)) return pause(client);
  std::optional<json::object> request;
  if (mode_ == Mode::requests) request = workload_.request(client.number, client.random);
  if (mode_ == Mode::final_requests) request = workload_.final_request(client.number);
  if (!request) {
    active_ -= 1;
    return;
  }
  (*request)["msg_id"] = ++client.last_id;
  const size_t index = exchanges_.size();
  exchanges_.push_back({.index = index,
                        .client = client.number,
                        .node = static_cast<uint32_t>(client.node.value),
                        .request = *std::move(request),
                        .called = cluster_.now(),
                        .is_final = mode_ == Mode::final_requests});
  client.open = index;
  transmit(client, index);
  cluster_.after(timeout(), [this, &client, index] { close(client, index); });
}

void Clients::transmit(Client& client, size_t index) {
  if (client.open != index) return;
  cluster_.send(client.number, client.node, exchanges_[index].request);
  if (exercise_.clients_resend)
    cluster_.after(resend_interval, [this, &client, index] { transmit(client, index); });
}

void Clients::receive(Client& client, const json::object& reply) {
  const auto refuse = [&](std::string_view why) {
    cluster_.fail({Fault::invalid, fmt::format("c{} got a malformed reply ({}): {}", client.number,
                                               why, excerpt(reply))});
  };
  const auto id = integer_of(field(reply, "in_reply_to"));
  if (!id || *id < 1 || *id > client.last_id)
    return refuse(R"("in_reply_to" must be the "msg_id" of its request)");
  if (!client.open || *id != client.last_id) return;  // late, or a second one

  Exchange& exchange = exchanges_[*client.open];
  const Request& request = exercise_.request(type_of(exchange.request));
  if (const auto checked = check_reply(request, reply); !checked)
    return refuse(checked.error().message);
  exchange.reply = reply;
  const auto code = exchange.error();
  if (!code || is_definite(*code))
    exchange.outcome =
        !code || request.answers.contains(*code) ? checker::Outcome::ok : checker::Outcome::failed;
  close(client, exchange.index);
}

void Clients::notice_crash(Client& client) {
  if (!client.open || exercise_.clients_resend) return;
  exchanges_[*client.open].node_crashed = true;
  cluster_.after(crash_noticed_after,
                 [this, &client, index = *client.open] { close(client, index); });
}

void Clients::close(Client& client, size_t index) {
  if (client.open != index) return;
  client.open.reset();
  exchanges_[index].returned = cluster_.now();
  workload_.observe(exchanges_[index]);
  pause(client);
}

}  // namespace coterie::exercise
