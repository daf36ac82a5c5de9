// The Hub manages all client connections of a node: it gives them ids, brings them the node's
// answers and the published messages, keeps what they share (subscriptions, counters, limits), and
// gives them their turns.
//
// The server calls turn() once in every turn of its loop, after the clients' bytes and before the
// node's end_turn(); the node calls on_replies() and on_published() when it likes. What was held back
// goes on in turn(); when it has to, the hub asks for another one (Settings::want_turn).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/connection/connection.h"
#include "coterie/server/connection/failovers.h"
#include "coterie/server/connection/input_budget.h"
#include "coterie/server/connection/other_nodes.h"
#include "coterie/server/connection/pause.h"
#include "coterie/server/connection/settings.h"
#include "coterie/server/connection/subscription_reports.h"
#include "coterie/server/connection/subscriptions.h"
#include "coterie/server/connection/ticket_table.h"
#include "coterie/server/node/gateway.h"
#include "coterie/server/state/data/activity.h"

namespace coterie::server {

class Tracking;   // tracking.h
class Redirects;  // redirects.h
class Recorder;   // recorder.h

// For INFO: since the start or since CONFIG RESETSTAT.
struct Counters {
  uint64_t connections_accepted = 0;
  uint64_t connections_rejected = 0;
  uint64_t commands = 0;
  uint64_t error_replies = 0;
  uint64_t input_bytes = 0;
  uint64_t output_bytes = 0;         // of connections that are gone; the others count their own
  uint64_t output_limit_closed = 0;  // for what they left unread, or had waiting
  uint64_t clients_evicted = 0;      // of them for the limit of all clients together
  uint64_t input_limit_closed = 0;   // for what they have sent, and was not executed
  uint64_t passwords_refused = 0;
  uint64_t protocol_errors = 0;
  uint64_t messages_delivered = 0;
  uint64_t turns_overloaded = 0;  // times that pending_bytes_max was reached
};

class Hub final : public node::ClientSink {
 public:
  explicit Hub(Settings settings);
  ~Hub() override;
  Hub(const Hub&) = delete;
  Hub& operator=(const Hub&) = delete;

  // Before the first connection. The gateway outlives all connections.
  void attach(node::Gateway& gateway);

  // A client has connected from `remote` (address:port). Not null; when the client is not welcome,
  // a connection that says so and is closed. The hub outlives it; the host must call
  // on_disconnect() once.
  std::unique_ptr<Connection> accept(std::string remote, ConnectionHost& host);

  void turn(Now now);
  // True while turn() has more to do at once.
  bool has_work() const { return !runnable_.empty() || subscription_reports_.has_work(); }

  Payload on_question(const std::vector<std::string>& words) override;
  void on_answers(node::Ticket ticket, const std::vector<Payload>& answers) override;
  void on_shard_published(const Payload& channel, const Payload& message) override;
  state::Observer* observer() override;
  void on_reply(node::Ticket ticket, Reply reply) override;
  void on_replies(std::span<std::pair<node::Ticket, Reply>> replies) override;
  void on_published(const Payload& channel, const Payload& message) override;
  state::Activity* key_activity() override { return &activity_; }
  void on_key_accesses() override;

  // --- For connections and their commands.
  node::Gateway& gateway() const { return *gateway_; }
  const Settings& settings() const { return settings_; }
  void change_settings(Settings settings);
  const state::ClusterSettings& cluster_settings() const;  // as far as this node has applied
  const state::Activity& activity() const { return activity_; }
  Tracking& tracking() const { return *tracking_; }
  Redirects& redirects() const { return *redirects_; }
  const ConnectionLimits& limits() const { return settings_.limits; }
  Now now() const { return now_; }
  Instant started() const { return started_; }
  struct Traffic {
    double commands = 0, input_bytes = 0, output_bytes = 0;
  };
  const Traffic& per_second() const { return per_second_; }
  HostProcess& process() const;
  Recorder& recorder() { return *recorder_; }
  const Pause& pause() const { return pause_; }
  void begin_pause(Pause::Mode mode, Duration duration);
  void end_pause();
  Counters& counters() { return counters_; }
  const Counters& counters() const { return counters_; }
  uint64_t output_bytes() const;  // of all connections, ever
  void reset_counters();
  Subscriptions& subscriptions() { return subscriptions_; }
  const Subscriptions& subscriptions() const { return subscriptions_; }
  WatchedKeys& watched_keys() { return watched_keys_; }
  SubscriptionReports& subscription_reports() { return subscription_reports_; }
  // Sends a message to subscribers on this node, but not to those younger than `youngest`.
  enum class Audience {
    all,               // of the channel, and of the patterns that match it
    without_wildcard,  // but not of patterns that begin with *
    shard,             // of the shard channel
  };
  void deliver(std::string_view channel, std::string_view message, Audience audience,
               ClientId youngest = UINT64_MAX);
  size_t nodes() const { return nodes_; }  // of the cluster
  NodeId node() const { return node_; }    // this one
  // Whether a client with this id is, was or will be one of this node.
  bool gives_out(ClientId id) const { return id % nodes_ == next_id_ % nodes_; }
  OtherNodes& other_nodes() { return other_nodes_; }
  Failovers& failovers() { return failovers_; }
  const Reply& reply_ok() const { return ok_; }
  const Reply& reply_queued() const { return queued_; }

  struct Expected {
    Connection* connection;
    uint64_t sequence;
  };
  const Expected* expected(node::Ticket ticket) const;  // nullptr: nobody waits for it
  void expect(node::Ticket ticket, Connection& connection, uint64_t sequence);
  void forget(node::Ticket ticket);
  UndecidedReads& undecided_reads() { return undecided_reads_; }
  // The connection is resumed in the next turn.
  void schedule(Connection& connection);
  // The node has too much under way: nothing new is read or started.
  bool overloaded() const { return overloaded_; }
  void check_load();
  void remove(Connection& connection);
  // What waits in memory for the clients (Connection::memory_bytes), summed up here alone.
  void account_memory(uint64_t bytes_before, uint64_t bytes) {
    memory_bytes_ += bytes - bytes_before;
  }
  uint64_t memory_bytes() const { return memory_bytes_; }
  void warn(const std::string& line) const {
    if (settings_.warn) settings_.warn(line);
  }
  InputBudget& input() { return input_; }
  const InputBudget& input() const { return input_; }

  const std::map<ClientId, Connection*>& connections() const { return connections_; }
  Connection* find(ClientId id) const;
  Connection* requester(node::Ticket ticket) const;  // nullptr: nobody waits for its reply

 private:
  void sample_rate();
  void close_idle();
  void resume_held();
  void share_input();
  void keep_memory_limit();

  Settings settings_;
  node::Gateway* gateway_ = nullptr;
  Now now_;
  Instant started_;
  bool has_turned_ = false;
  NodeId node_;
  size_t nodes_ = 1;
  ClientId next_id_ = 1;
  std::map<ClientId, Connection*> connections_;
  std::vector<ClientId> runnable_;
  TicketTable<Expected> expected_;
  UndecidedReads undecided_reads_;
  WatchedKeys watched_keys_;
  Subscriptions subscriptions_;
  SubscriptionReports subscription_reports_{*this};
  OtherNodes other_nodes_{*this};
  Failovers failovers_{*this};
  InputBudget input_;
  state::Activity activity_;
  std::unique_ptr<Tracking> tracking_;
  std::unique_ptr<Redirects> redirects_;
  uint64_t memory_bytes_ = 0;
  Counters counters_;
  bool overloaded_ = false;
  Instant sampled_;
  Traffic sampled_traffic_, per_second_;
  Pause pause_;
  std::unique_ptr<Recorder> recorder_;
  Reply ok_, queued_;
};

// True when `remote` ("127.0.0.1:50412", "[::1]:50412") is this machine; a Unix socket's empty
// address is, too.
bool is_loopback(std::string_view remote);

}  // namespace coterie::server
