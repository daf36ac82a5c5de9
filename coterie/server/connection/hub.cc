// See hub.h.
#include "coterie/server/connection/hub.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/recorder.h"
#include "coterie/server/connection/redirects.h"
#include "coterie/server/connection/tracking.h"
#include "coterie/server/node/memory_ceiling.h"

namespace coterie::server {

namespace {

constexpr std::string_view protected_mode_error =
    "DENIED Redis is running in protected mode because protected mode is enabled and no password "
    "is set for the "
    "default user. In this mode connections are only accepted from the loopback interface. To let "
    "other machines in, "
    "start every node with --requirepass or --requirepass-file.";
constexpr std::string_view clients_max_error = "ERR max number of clients reached";

constexpr Duration sample_interval = seconds(1);

}  // namespace

bool is_loopback(std::string_view remote) {
  return remote.empty() || remote.starts_with("127.") || remote.starts_with("[::1]") ||
         remote.starts_with("[::ffff:127.") || remote.starts_with("unix:");
}

Hub::Hub(Settings settings)
    : settings_(std::move(settings)), input_(settings_.limits.input), ok_(coterie::reply_ok()) {
  ReplyBuilder queued;
  queued.simple("QUEUED");
  queued_ = queued.take();
  tracking_ = std::make_unique<Tracking>(*this, activity_);
  redirects_ = std::make_unique<Redirects>(*this);
  recorder_ = std::make_unique<Recorder>(*this);
}

Hub::~Hub() = default;

state::Observer* Hub::observer() { return recorder_.get(); }

Payload Hub::on_question(const std::vector<std::string>& words) {
  if (auto answer = redirects_->on_question(words)) return *std::move(answer);
  return other_nodes_.on_question(words);
}

void Hub::on_answers(node::Ticket ticket, const std::vector<Payload>& answers) {
  if (!redirects_->on_answers(ticket, answers)) other_nodes_.on_answers(ticket, answers);
}

HostProcess& Hub::process() const {
  static HostProcess none;
  return settings_.process != nullptr ? *settings_.process : none;
}

// Of n nodes the k-th gives out the ids k, k + n, k + 2n ...: no two clients of a cluster share one.
void Hub::attach(node::Gateway& gateway) {
  gateway_ = &gateway;
  const node::NodeStatus status = gateway.status();
  node_ = status.node;
  nodes_ = std::max<size_t>(status.members.size(), 1);
  for (const node::MemberStatus& member : status.members)
    next_id_ += member.node < status.node ? 1 : 0;
}

std::unique_ptr<Connection> Hub::accept(std::string remote, ConnectionHost& host) {
  COTERIE_ASSERT(gateway_ != nullptr);
  ClientInfo info;
  info.id = std::exchange(next_id_, next_id_ + nodes_);
  info.created = now_.monotonic;
  info.last_active = now_.monotonic;
  info.authenticated = settings_.password.empty();
  const bool denied =
      settings_.protected_mode && settings_.password.empty() && !is_loopback(remote);
  info.remote = std::move(remote);
  auto connection = std::make_unique<Connection>(*this, std::move(info), host);
  if (denied) {
    connection->turn_away(protected_mode_error);
  } else if (connections_.size() >= limits().clients_max) {
    connection->turn_away(clients_max_error);
  }
  if (connection->closed()) {
    ++counters_.connections_rejected;
    return connection;
  }
  ++counters_.connections_accepted;
  connections_.emplace(connection->info().id, connection.get());
  return connection;
}

void Hub::remove(Connection& connection) {
  other_nodes_.forget(connection.info().id);
  failovers_.forget(connection.info().id);
  connections_.erase(connection.info().id);
}

Connection* Hub::find(ClientId id) const {
  const auto found = connections_.find(id);
  return found == connections_.end() ? nullptr : found->second;
}

Connection* Hub::requester(node::Ticket ticket) const {
  const Expected* request = expected(ticket);
  return request == nullptr ? nullptr : request->connection;
}

void Hub::begin_pause(Pause::Mode mode, Duration duration) {
  // now_ may be that of the turn before.
  pause_.begin(mode, std::max(now_.monotonic, process().monotonic()) + duration);
  process().want_turn_at(pause_.until());
}

void Hub::end_pause() {
  pause_.end();
  for (const auto& [id, connection] : connections_) {
    if (!connection->paused()) continue;
    connection->info().last_active = now_.monotonic;
    schedule(*connection);
  }
}

// Who waits for the node, or only listens, is not idle.
void Hub::close_idle() {
  if (settings_.idle_seconds_max == 0) return;
  for (const auto& [id, client] : connections_) {
    if (client->waiting() || client->paused() || client->output_bytes() > 0 ||
        client->subscriptions() > 0 || client->info().monitor ||
        now_.monotonic - client->info().last_active <= seconds(settings_.idle_seconds_max))
      continue;
    failovers_.close(*client);
  }
}

uint64_t Hub::output_bytes() const {
  uint64_t bytes = counters_.output_bytes;
  for (const auto& [id, connection] : connections_) bytes += connection->output_bytes_total();
  return bytes;
}

void Hub::change_settings(Settings settings) {
  settings_ = std::move(settings);
  recorder_->settings_changed();
}

const state::ClusterSettings& Hub::cluster_settings() const {
  const state::State* state = gateway_->local_state();
  return state != nullptr ? state->settings() : state::default_cluster_settings();
}

void Hub::reset_counters() {
  activity_.counters = {};
  counters_ = Counters{};
  counters_.output_bytes -= output_bytes();  // what open connections have sent counts no more
  sampled_traffic_ = {};
  recorder_->statistics.reset();
}

void Hub::turn(Now now) {
  now_ = now;
  if (!has_turned_) {
    has_turned_ = true;
    started_ = sampled_ = now.monotonic;
  }
  if (now.monotonic - sampled_ >= sample_interval) {
    sample_rate();
    close_idle();
  }
  if (pause_.active() && now.monotonic >= pause_.until()) end_pause();
  check_load();
  keep_memory_limit();
  share_input();
  failovers_.turn();
  resume_held();
  tracking_->turn();
  redirects_->turn();
  subscription_reports_.turn();
  other_nodes_.end_turn();
}

// Whose turn it is to send when the clients' incomplete requests have reached their bound.
void Hub::share_input() {
  // A client cannot complete its request while the node is busy.
  const InputBudget::Decision decision = input_.decide(now_.monotonic - process().long_work());
  if (Connection* late = find(decision.late)) late->give_up_request();
  if (Connection* reader = find(decision.reader)) reader->touch();
  for (ClientId id : input_.take_released()) {
    if (Connection* connection = find(id)) connection->touch();
  }
}

// Closing the one with the most spares the many that are merely behind. Those with CLIENT
// NO-EVICT come last.
void Hub::keep_memory_limit() {
  if (memory_bytes_ == 0) return;
  const auto rank = [](const Connection* client) {
    return std::pair(!client->info().no_evict, client->memory_bytes());
  };
  const uint64_t share =
      static_cast<uint64_t>(cluster_settings().maxmemory) / 100 * limits().clients_percent_max;
  uint64_t bound = share > 0 ? share : limits().clients_bytes_max;
  if (share == 0 && !limits().clients_bytes_given && settings_.memory_limit_bytes > 0)
    bound = std::min(bound, node::plan_memory(settings_.memory_limit_bytes).clients);
  while (memory_bytes_ > bound) {
    Connection* most = nullptr;
    for (const auto& [id, connection] : connections_) {
      if (connection->cut_off() || connection->memory_bytes() == 0) continue;
      if (most == nullptr || rank(connection) > rank(most)) most = connection;
    }
    if (most == nullptr) return;
    COTERIE_COVERAGE_MARK("the clients together have too much waiting");
    ++counters_.clients_evicted;
    most->close_for(fmt::format(
        "{} bytes wait for it, more than for any other, and {} for all clients together; the limit "
        "is {} bytes",
        most->memory_bytes(), memory_bytes_, bound));
  }
}

void Hub::resume_held() {
  if (runnable_.empty()) return;
  std::vector<ClientId> runnable;
  runnable.swap(runnable_);
  const uint64_t commands_before = counters_.commands;
  auto next = runnable.begin();
  for (; next != runnable.end(); ++next) {
    if (counters_.commands - commands_before >= limits().commands_resumed_per_turn_max) break;
    Connection* connection = find(*next);
    if (connection == nullptr) continue;
    connection->scheduled = false;
    connection->resume();
  }
  if (next == runnable.end()) return;
  COTERIE_COVERAGE_MARK("connections that go on take turns");
  runnable_.insert(runnable_.begin(), next, runnable.end());  // still marked as scheduled
  if (settings_.want_turn) settings_.want_turn();
}

void Hub::schedule(Connection& connection) {
  if (connection.scheduled) return;
  connection.scheduled = true;
  runnable_.push_back(connection.info().id);
  if (settings_.want_turn) settings_.want_turn();
}

void Hub::expect(node::Ticket ticket, Connection& connection, uint64_t sequence) {
  expected_.insert(ticket, Expected{&connection, sequence});
  if (connection.info().no_touch) activity_.not_touching.insert(ticket);
}

const Hub::Expected* Hub::expected(node::Ticket ticket) const { return expected_.find(ticket); }

void Hub::forget(node::Ticket ticket) {
  expected_.erase(ticket);
  if (!activity_.not_touching.empty()) activity_.not_touching.erase(ticket);
}

void Hub::on_key_accesses() {
  if (!activity_.accesses.empty()) tracking_->take_accesses();
  for (const state::Published& one : std::exchange(activity_.published, {}))
    on_published(one.channel, one.message);
}

void Hub::on_reply(node::Ticket ticket, Reply reply) {
  std::pair one(ticket, std::move(reply));
  on_replies({&one, 1});
}

// The replies of a pipeline follow each other: their connection is looked after once for all.
void Hub::on_replies(std::span<std::pair<node::Ticket, Reply>> replies) {
  Connection* answered = nullptr;
  const auto end_answers = [&] {
    if (answered != nullptr) std::exchange(answered, nullptr)->end_answers();
  };
  for (auto& [ticket, reply] : replies) {
    if (const Expected* found = expected_.find(ticket)) {
      const auto [connection, sequence] = *found;
      forget(ticket);
      if (connection != answered) end_answers();
      if (connection->take_answer(sequence, std::move(reply))) answered = connection;
    } else {  // the hub has asked, or the client is gone
      subscription_reports_.on_reply(ticket, reply);
    }
    if (!overloaded_) continue;
    end_answers();
    check_load();
  }
  end_answers();
}

void Hub::check_load() {
  const uint64_t pending = gateway_->pending_bytes();
  if (!overloaded_ && pending > limits().pending_bytes_max) {
    COTERIE_COVERAGE_MARK("clients' requests under way reach their bound");
    overloaded_ = true;
    ++counters_.turns_overloaded;
  } else if (overloaded_ && pending <= limits().pending_bytes_max / 2) {
    overloaded_ = false;
    for (const auto& [id, connection] : connections_) {
      schedule(*connection);
      connection->touch();
    }
  }
}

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
}  // namespace

void Hub::on_published(const Payload& channel, const Payload& message) {
  deliver(channel.view(), message.view(), Audience::all);
}

void Hub::on_shard_published(const Payload& channel, const Payload& message) {
  deliver(channel.view(), message.view(), Audience::shard);
}

void Hub::deliver(std::string_view channel, std::string_view message, Audience audience,
                  ClientId youngest) {
  const bool shard = audience == Audience::shard;
  const Subscription kind = shard ? Subscription::shard_channel : Subscription::channel;
  const auto send = [&](const std::set<ClientId>& clients, Message& form) {
    for (ClientId id : clients) {
      if (id > youngest) break;
      Connection* connection = find(id);
      COTERIE_ASSERT(connection != nullptr);
      connection->deliver(form.in(connection->info().protocol));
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

void Hub::sample_rate() {
  const double since = (now_.monotonic - sampled_).seconds();
  const Traffic total{static_cast<double>(counters_.commands),
                      static_cast<double>(counters_.input_bytes),
                      static_cast<double>(output_bytes())};
  const Traffic before = std::exchange(sampled_traffic_, total);
  per_second_ = {(total.commands - before.commands) / since,
                 (total.input_bytes - before.input_bytes) / since,
                 (total.output_bytes - before.output_bytes) / since};
  sampled_ = now_.monotonic;
}

}  // namespace coterie::server
