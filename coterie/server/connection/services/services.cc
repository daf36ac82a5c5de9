// See services.h.
#include "coterie/server/connection/services/services.h"

#include <algorithm>
#include <functional>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/primaries/primaries.h"
#include "coterie/server/connection/pubsub/redirects.h"
#include "coterie/server/connection/pubsub/tracking.h"
#include "coterie/server/connection/services/node_share.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/sync_clients/sync_clients.h"
#include "coterie/server/connection/topology/drain.h"

namespace coterie::server {

namespace {
node::NodeParameters parameters_of_node(const Settings& settings) {
  return {settings.feature_level_max, settings.eventual_backlog_bytes_max,
          settings.snapshot_compression,
          static_cast<node::NodeParameters::ReadLeases>(settings.read_leases)};
}
}  // namespace

Services::Services(Settings settings, const state::CommandTable& commands)
    : NodeContext(std::move(settings), commands),
      failovers_(*this, clients_, std::bind_front(&PubSub::deliver_sentinel_event, &pubsub_)),
      primaries_(std::make_unique<Primaries>()),
      share_(std::make_unique<NodeShare>(*this, *primaries_)),
      of_pipelines_{*this, measurements_, requests_, known_users_, *primaries_} {
  ReplyBuilder queued;
  queued.simple("QUEUED");
  queued_ = queued.take();
  bounded_reads_ = std::make_unique<BoundedReads>(*this, clients_, scheduler_);
  drain_ = std::make_unique<Drain>(*this, clients_, failovers_);
  tenants_ = std::make_unique<Tenants>(*this, clients_, counters(), known_users_, scheduler_);
  permissions_ = std::make_unique<Permissions>(*this, counters(), known_users_);
  logins_ = std::make_unique<Logins>(*this, clients_, known_users_, scheduler_, failovers_,
                                     *tenants_, *permissions_);
  redirects_ = std::make_unique<Redirects>(
      *this, clients_,
      [this](RedirectTarget target, bool gone) { tracking_->lose_target(target, gone); });
  tracking_ =
      std::make_unique<Tracking>(*this, clients_, requests_, activity_, failovers_, *redirects_);
  recorder_ = std::make_unique<Recorder>(*this, clients_, measurements_, requests_, *tenants_,
                                         *permissions_);
  sync_clients_ = std::make_unique<SyncClients>(*this, clients_);
  recorder_->sync_marks = &sync_clients_->marks();
}

Services::~Services() = default;

void Services::attach(const node::Interfaces& interfaces) {
  interfaces_ = interfaces;
  administration().set_parameters(parameters_of_node(settings_));
  const node::NodeStatus status = view().status();
  node_ = status.node;
  nodes_ = std::max<size_t>(status.members.size(), 1);
  ClientId first = 1;
  for (const node::MemberStatus& member : status.members) first += member.node < node_ ? 1 : 0;
  clients_.number_from(first, nodes_);
  follow_cluster_size();
  logins_->end_of_applying();
}

void Services::follow_cluster_size() {
  const node::ClusterSize size = view().cluster_size();
  if (!size.may_change) return;
  nodes_ = size.nodes;
  clients_.number_by_node(node_);
}

void Services::change_settings(Settings settings) {
  settings_ = std::move(settings);
  if (interfaces_.administration != nullptr)
    administration().set_parameters(parameters_of_node(settings_));
  recorder_->settings_changed();
  tenants_->settings_changed();
}

void Services::reset_statistics() {
  activity_.counters = {};
  share_->reset_statistics();
  traffic_.reset();
  measurements_.commands.reset();
  prefix_finder_ = {};
}

}  // namespace coterie::server
