// Owns and connects the parts that all clients of a node share. Commands and connections reach the
// parts through it; a part knows only those that its constructor is given.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "coterie/server/connection/clients/clients.h"
#include "coterie/server/connection/clients/requests.h"
#include "coterie/server/connection/clients/scheduler.h"
#include "coterie/server/connection/clients/traffic.h"
#include "coterie/server/connection/context/node_context.h"
#include "coterie/server/connection/pubsub/pubsub.h"
#include "coterie/server/connection/pubsub/subscription_reports.h"
#include "coterie/server/connection/pubsub/subscriptions.h"
#include "coterie/server/connection/services/other_nodes.h"
#include "coterie/server/connection/services/search_cursors.h"
#include "coterie/server/connection/statistics/prefix_finder.h"
#include "coterie/server/connection/topology/failovers.h"
#include "coterie/server/state/data/activity.h"

namespace coterie::server {

class Tracking;      // tracking.h
class Redirects;     // redirects.h
class Recorder;      // recorder.h
class Logins;        // logins.h
class Permissions;   // permissions.h
class Tenants;       // tenants.h
class BoundedReads;  // bounded_reads.h
class Drain;         // drain.h
class SyncClients;   // sync_clients.h
class NodeShare;     // node_share.h

class Services : public NodeContext {
 public:
  void change_settings(Settings settings);
  const Reply& reply_queued() const { return queued_; }

  Clients& clients() { return clients_; }
  const Clients& clients() const { return clients_; }
  Scheduler& scheduler() { return scheduler_; }
  const Scheduler& scheduler() const { return scheduler_; }
  Requests& requests() { return requests_; }
  const Pipeline::Shared& of_pipelines() const { return of_pipelines_; }
  SearchCursors& search_cursors() { return search_cursors_; }
  WatchedKeys& watched_keys() { return watched_keys_; }
  Subscriptions& subscriptions() { return subscriptions_; }
  const Subscriptions& subscriptions() const { return subscriptions_; }
  SubscriptionReports& subscription_reports() { return subscription_reports_; }
  const SubscriptionReports& subscription_reports() const { return subscription_reports_; }
  PubSub& pubsub() { return pubsub_; }
  Tracking& tracking() const { return *tracking_; }
  Redirects& redirects() const { return *redirects_; }
  Tenants& tenants() const { return *tenants_; }
  BoundedReads& bounded_reads() const { return *bounded_reads_; }
  Drain& drain() const { return *drain_; }
  SyncClients& followers() const { return *sync_clients_; }
  Primaries& primaries() const { return *primaries_; }
  NodeShare& share() const { return *share_; }
  OtherNodes& other_nodes() { return other_nodes_; }
  Failovers& failovers() { return failovers_; }
  const KnownUsers& known_users() const { return known_users_; }
  Logins& logins() const { return *logins_; }
  Permissions& permissions() const { return *permissions_; }

  Recorder& recorder() { return *recorder_; }
  state::Activity& activity() { return activity_; }
  Traffic& traffic() { return traffic_; }
  Measurements& measurements() { return measurements_; }
  Counters& counters() { return measurements_.counters; }
  PrefixFinder& prefix_finder() { return prefix_finder_; }
  void reset_statistics();

  // The reply to COTERIE STATUS WORK, for ClientInfo::account. Empty: the node does not scan.
  std::function<std::string(const state::Account*)> work_status;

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
  bool has_time_ = false;
  Reply queued_;
  state::Activity activity_;
  Measurements measurements_{process()};
  PrefixFinder prefix_finder_;
  Clients clients_{limits()};
  KnownUsers known_users_;
  Scheduler scheduler_{*this, clients_, counters()};
  Requests requests_{activity_};
  Traffic traffic_{clients_, counters()};
  WatchedKeys watched_keys_;
  SearchCursors search_cursors_;
  Failovers failovers_;
  Subscriptions subscriptions_;
  SubscriptionReports subscription_reports_{*this, clients_, subscriptions_, failovers_};
  PubSub pubsub_{*this, clients_, counters(), subscriptions_, subscription_reports_};
  OtherNodes other_nodes_{*this, clients_, known_users_, scheduler_, subscriptions_};
  std::unique_ptr<Primaries> primaries_;
  std::unique_ptr<NodeShare> share_;
  Pipeline::Shared of_pipelines_;
  std::unique_ptr<BoundedReads> bounded_reads_;
  std::unique_ptr<Drain> drain_;
  std::unique_ptr<SyncClients> sync_clients_;
  std::unique_ptr<Tenants> tenants_;
  std::unique_ptr<Permissions> permissions_;
  std::unique_ptr<Logins> logins_;
  std::unique_ptr<Redirects> redirects_;
  std::unique_ptr<Tracking> tracking_;
  std::unique_ptr<Recorder> recorder_;
};

}  // namespace coterie::server
