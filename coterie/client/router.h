// What a client knows of the nodes, and its choice among them. It does no I/O and reads no clock.
//
// A call goes to the best node that it has not tried. From best to worst, a node is: well; reported
// down by another node; drained; suspect, because it has failed a call or a probe. Among equals, the
// client's own zone comes first, and then voters before read replicas. Of those that remain, a write
// takes the leader, which it must pass anyway, and a read the one with the fewest outstanding calls.
// In a sharded cluster that leader is the one of the key's group.
//
// Calls do not find out whether a suspect node has recovered unless they have no other. Probes do.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/client/balance/pool.h"
#include "coterie/client/guard/circuit_breaker.h"
#include "coterie/client/guard/histogram.h"
#include "coterie/client/guard/retry.h"
#include "coterie/client/node_view.h"
#include "coterie/client/slot_leaders.h"

namespace coterie::client {

// An address of a node. The numbers are the router's own, and are never used again.
using RouteId = NodeId;

enum class CallKind : uint8_t {
  read,   // may be executed several times
  write,  // may be sent several times, because ONCE executes it once
  block,  // is sent to one node, and may wait there
  ask,    // is sent to one node at a time, in the order of the addresses
};

struct RouterOptions {
  std::vector<RedisUrl> urls;  // not empty
  std::string zone = {};
  bool discover = true;
  Duration silence = milliseconds(250);
  bool hedge_reads = true;
  uint64_t seed = 1;
  bool one_cluster = false;
};

// The right to make one attempt at a node.
struct Ticket {
  RouteId route;
  CallKind kind = CallKind::read;
  Instant began;
  std::optional<guard::CircuitBreaker::Permit> permit;
};

// REQUIRES, of all methods: time never goes back; a route is one of routes(), or has a ticket or a
// probe that is not finished.
class Router {
 public:
  static constexpr size_t learnt_max = 256;
  static constexpr Duration probe_interval = seconds(1);

  Router(const RouterOptions& options, Instant now);

  // None: every node is in `avoid`, or its breaker is open. `slot`: that of the call's key.
  std::optional<Ticket> choose(CallKind kind, const std::set<RouteId>& avoid, Instant now,
                               std::optional<uint16_t> slot = std::nullopt);
  // Once for each ticket. None: the attempt was withdrawn. That says nothing about its node, which is
  // therefore probed: otherwise calls with short deadlines would go to a silent node for ever.
  void finish(const Ticket& ticket, std::optional<guard::Outcome> outcome, Instant now);

  // For how long a call waits for a silent node before it tries another one as well.
  Duration patience(CallKind kind) const;
  // The pause after a call's so-manyth failure.
  Duration backoff(int failures);
  void count_call() { budget_.request(); }
  // Pays for an attempt that is not a call's first. Returns how much longer it must wait, which is 0
  // unless the retry budget is spent.
  Duration charge_retry();

  // Takes in what the node at this address says. False: it is not of this client's cluster. A cluster
  // at a given address takes the place of the known one when all other nodes are suspect, as after a
  // restore, unless the options say `one_cluster`.
  bool learn(RouteId route, const NodeView& view, Instant now);

  // The nodes to ask for their status now: suspect ones, those where calls block, and one to keep the
  // members current. Each must be answered with probed().
  std::vector<RouteId> begin_probes(Instant now);
  enum class Health { ready, not_ready, silent };
  void probed(RouteId route, Health health, Instant now);
  // Whether a call that has blocked there since then would do better at another node.
  bool should_leave(RouteId route, Instant since) const;

  std::vector<RouteId> routes() const;
  const RedisUrl& url(RouteId route) const { return routes_.at(route).url; }
  // Whether the user has named it, or it has served the client before.
  bool is_trusted(RouteId route) const;
  // Whether idle connections to it are worth keeping. Any route may be asked for.
  bool is_wanted(RouteId route) const;

 private:
  struct Route {
    RedisUrl url;
    guard::CircuitBreaker breaker;
    bool given = false, retired = false, has_served = false;
    uint64_t member = 0;  // the node's id; 0: not known
    bool own_zone = false, read_replica = false, draining = false, reported_down = false;
    bool suspect = false, unanswered = false, probing = false;
    uint32_t blocked_calls = 0, failed_probes = 0;
    Instant probe_at{INT64_MIN}, lost_at{INT64_MIN};
  };
  // The 95th percentile of the latest calls.
  struct Latency {
    guard::Histogram samples;
    std::optional<Duration> usual;

    void record(Duration took);
  };

  RouteId add(RedisUrl url, Instant now);
  void sweep();
  static int rank(const Route& route, CallKind kind);
  RouteId pick(const std::vector<RouteId>& best, CallKind kind, uint64_t leader, Instant now);
  void learn_member(const RedisUrl& source, const NodeView& member, bool is_current, Instant now);

  RouterOptions options_;
  Random random_;
  balance::Pool pool_;
  guard::RetryBudget budget_;
  std::map<RouteId, Route> routes_;
  RouteId last_id_;
  std::string cluster_;
  uint64_t leader_ = 0;
  SlotLeaders slot_leaders_;
  Instant learnt_at_, called_at_;
  Latency reads_, writes_;
};

}  // namespace coterie::client
