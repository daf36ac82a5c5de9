// See services.h.
#include "coterie/server/connection/clients/services.h"

#include <algorithm>

#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/clients/drain.h"
#include "coterie/server/connection/clients/logins.h"
#include "coterie/server/connection/clients/permissions.h"
#include "coterie/server/connection/clients/recorder.h"
#include "coterie/server/connection/clients/redirects.h"
#include "coterie/server/connection/clients/tenants.h"
#include "coterie/server/connection/clients/tracking.h"
#include "coterie/server/connection/primaries/primaries.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {
node::NodeParameters parameters_of_node(const Settings& settings) {
  return {settings.feature_level_max, settings.eventual_backlog_bytes_max,
          settings.snapshot_compression,
          static_cast<node::NodeParameters::ReadLeases>(settings.read_leases)};
}
}  // namespace

Services::Services(Settings settings, const state::CommandTable& commands)
    : settings_(std::move(settings)), commands_(commands) {
  ReplyBuilder queued;
  queued.simple("QUEUED");
  queued_ = queued.take();
  tracking_ = std::make_unique<Tracking>(*this, activity_);
  redirects_ = std::make_unique<Redirects>(*this);
  tenants_ = std::make_unique<Tenants>(*this);
  bounded_reads_ = std::make_unique<BoundedReads>(*this);
  drain_ = std::make_unique<Drain>(*this);
  primaries_ = std::make_unique<Primaries>();
  recorder_ = std::make_unique<Recorder>(*this);
  logins_ = std::make_unique<Logins>(*this);
  permissions_ = std::make_unique<Permissions>(*this);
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

const state::ClusterSettings& Services::cluster_settings() const {
  const state::State* state = view().local_state();
  return state != nullptr ? state->settings() : state::default_cluster_settings();
}

HostProcess& Services::process() const {
  static HostProcess none;
  return settings_.process != nullptr ? *settings_.process : none;
}

void Services::reset_statistics() {
  activity_.counters = {};
  traffic_.reset();
  recorder_->statistics.reset();
}

}  // namespace coterie::server
