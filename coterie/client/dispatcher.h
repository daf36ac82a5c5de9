// Carries out the plans of calls (call_plan.h) on pooled connections, in the callers' own threads. A
// thread of its own sends the router's probes. Any number of threads may use a dispatcher.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>
#include <vector>

#include "coterie/client/call_plan.h"
#include "coterie/client/connection.h"
#include "coterie/client/threads.h"

namespace coterie::client {

// Commands that are sent together.
struct Request {
  CallRules rules;
  std::string bytes = {};
  size_t replies = 1;
  // The commands follow a MULTI, which is not in `bytes`, and whose reply is the first of the answer.
  // If MULTI is refused, that is the only reply.
  bool after_multi = false;
  // Says of each reply whether it is final.
  std::function<guard::Outcome(const resp::Value&)> judge = outcome_of;
  std::stop_token stop = {};
};

struct Answer {
  std::vector<resp::Value> replies;
  bool in_doubt = false;  // see CallPlan::is_in_doubt()
  RedisUrl node;
};

class Dispatcher {
 public:
  static constexpr size_t idle_max = 64;  // connections to one node

  // `context` is for TLS, and is loaded again from time to time.
  Dispatcher(const RouterOptions& options, std::optional<tls::Context> context,
             Duration dial_timeout);
  ~Dispatcher();

  // Errors as CallPlan::error(). For CallKind::ask, a reply that is not final is preferred to an error.
  Result<Answer> run(const Request& request);

  // A dispatcher for the child after fork(), in which this one must be neither used nor destroyed.
  std::unique_ptr<Dispatcher> after_fork();

 private:
  class Call;
  class Greeting;
  struct Probe;
  struct Idle {
    std::unique_ptr<Connection> connection;
    Instant since;
  };
  // How the user may ask a node for the members: each refusal is logged by the node, so it is remembered.
  enum class Survey { status, cluster_nodes, cluster_shards, ping };

  std::unique_ptr<Connection> connection_to(RouteId route);
  std::optional<tls::Context> fresh_context();
  // The caller holds the lock in these three.
  void put_back(RouteId route, std::unique_ptr<Connection> connection);
  void close_unwanted(Instant now);
  void start_probing();

  void probe(const std::stop_token& stop);
  bool advance(Probe& probe, Duration patience);

  const RouterOptions options_;
  const Duration dial_timeout_;
  std::mutex mutex_;
  Router router_;
  std::map<RouteId, std::vector<Idle>> idle_;
  Survey survey_ = Survey::status;
  std::optional<tls::Context> context_;
  Instant context_loaded_at_;
  std::stop_source stop_probing_;
  bool prober_started_ = false;
  std::thread prober_;
};

// Makes sure that a connection leads to a node of the client's cluster, and tells the router what that
// node knows.
class Dispatcher::Greeting {
 public:
  Greeting(Dispatcher& dispatcher, RouteId route) : dispatcher_(dispatcher), route_(route) {}

  // Call it whenever the connection is ready, until it says true. Fault::refused: the server is not
  // Coterie, or wants a login.
  Result<bool> advance(Connection& connection);
  // Whether the node said that it can serve.
  bool is_ready() const { return is_ready_; }

 private:
  Result<bool> take(Connection& connection, const resp::Value& reply);
  bool ask(Connection& connection);
  bool leave_cluster_port(Connection& connection);

  Dispatcher& dispatcher_;
  RouteId route_;
  std::optional<Survey> asked_;
  bool is_ready_ = true;
  bool is_leaving_ = false, has_left_ = false;  // the cluster port
};

// Waits until one of `files` is ready, or until then, but for a second at most.
void poll_until(std::vector<pollfd>& files, Instant until);

}  // namespace coterie::client
