// What all clients of a node share: the settings, the way to the node, the time of this turn, and
// the parts below, each with one job. This is all that a command sees of its node.
#pragma once

#include <memory>
#include <string>

#include "coterie/base/time.h"
#include "coterie/server/connection/clients/clients.h"
#include "coterie/server/connection/clients/failovers.h"
#include "coterie/server/connection/clients/other_nodes.h"
#include "coterie/server/connection/clients/requests.h"
#include "coterie/server/connection/clients/scheduler.h"
#include "coterie/server/connection/clients/settings.h"
#include "coterie/server/connection/clients/subscription_reports.h"
#include "coterie/server/connection/clients/subscriptions.h"
#include "coterie/server/connection/clients/traffic.h"
#include "coterie/server/node/messages/interfaces.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/execution/command_table.h"

namespace coterie::server {

class Tracking;      // tracking.h
class Redirects;     // redirects.h
class Recorder;      // recorder.h
class Logins;        // logins.h
class Permissions;   // permissions.h
class Tenants;       // tenants.h
class BoundedReads;  // bounded_reads.h
class Drain;         // drain.h
class Primaries;     // server/connection/primaries/primaries.h

class Services {
 public:
  Services(const Services&) = delete;
  Services& operator=(const Services&) = delete;

  const Settings& settings() const { return settings_; }
  const ConnectionLimits& limits() const { return settings_.limits; }
  void change_settings(Settings settings);
  const state::ClusterSettings& cluster_settings() const;  // as far as this node has applied

  node::Gateway& gateway() const { return *interfaces_.gateway; }
  const node::NodeView& view() const { return *interfaces_.view; }
  node::Administration& administration() const { return *interfaces_.administration; }
  node::Durability& durability() const { return *interfaces_.durability; }
  node::EventualGateway& eventual() const { return *interfaces_.eventual; }
  NodeId node() const { return node_; }    // this one
  size_t nodes() const { return nodes_; }  // of the cluster
  HostProcess& process() const;
  Now now() const { return now_; }
  Instant started() const { return started_; }
  void warn(const std::string& line) const {
    if (settings_.warn) settings_.warn(line);
  }
  const state::CommandTable& commands() const { return commands_; }  // all that a client may send
  const Reply& reply_queued() const { return queued_; }

  Clients& clients() { return clients_; }
  const Clients& clients() const { return clients_; }
  Scheduler& scheduler() { return scheduler_; }
  const Scheduler& scheduler() const { return scheduler_; }
  Requests& requests() { return requests_; }
  WatchedKeys& watched_keys() { return watched_keys_; }
  Subscriptions& subscriptions() { return subscriptions_; }
  const Subscriptions& subscriptions() const { return subscriptions_; }
  SubscriptionReports& subscription_reports() { return subscription_reports_; }
  const SubscriptionReports& subscription_reports() const { return subscription_reports_; }
  Tracking& tracking() const { return *tracking_; }
  Redirects& redirects() const { return *redirects_; }
  Tenants& tenants() const { return *tenants_; }
  BoundedReads& bounded_reads() const { return *bounded_reads_; }
  Drain& drain() const { return *drain_; }
  Primaries& primaries() const { return *primaries_; }
  OtherNodes& other_nodes() { return other_nodes_; }
  Failovers& failovers() { return failovers_; }
  Logins& logins() const { return *logins_; }
  Permissions& permissions() const { return *permissions_; }

  Recorder& recorder() { return *recorder_; }
  state::Activity& activity() { return activity_; }
  Traffic& traffic() { return traffic_; }
  Counters& counters() { return traffic_.counters; }
  void reset_statistics();  // of these four

 protected:
  Services(Settings settings, const state::CommandTable& commands);
  ~Services();

  void attach(const node::Interfaces& interfaces);
  void follow_cluster_size();
  void set_time(Now now) {
    now_ = now;
    if (std::exchange(has_time_, true)) return;
    started_ = now.monotonic;
    traffic_.start(started_);
  }

 private:
  Settings settings_;
  const state::CommandTable& commands_;
  node::Interfaces interfaces_;
  NodeId node_;
  size_t nodes_ = 1;
  Now now_;
  Instant started_;
  bool has_time_ = false;
  Reply queued_;
  state::Activity activity_;
  Clients clients_{*this};
  Scheduler scheduler_{*this};
  Requests requests_{activity_};
  Traffic traffic_{clients_};
  WatchedKeys watched_keys_;
  Subscriptions subscriptions_;
  SubscriptionReports subscription_reports_{*this};
  OtherNodes other_nodes_{*this};
  Failovers failovers_{*this};
  std::unique_ptr<Tracking> tracking_;
  std::unique_ptr<Redirects> redirects_;
  std::unique_ptr<Tenants> tenants_;
  std::unique_ptr<BoundedReads> bounded_reads_;
  std::unique_ptr<Drain> drain_;
  std::unique_ptr<Primaries> primaries_;
  std::unique_ptr<Recorder> recorder_;
  std::unique_ptr<Logins> logins_;
  std::unique_ptr<Permissions> permissions_;
};

}  // namespace coterie::server
