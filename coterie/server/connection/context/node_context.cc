// See node_context.h.
#include "coterie/server/connection/context/node_context.h"

#include "coterie/server/state/state.h"

namespace coterie::server {

const state::ClusterSettings& NodeContext::cluster_settings() const {
  const node::Catalog* state = view().catalog();
  return state != nullptr ? state->settings() : state::default_cluster_settings();
}

HostProcess& NodeContext::process() const {
  static HostProcess none;
  return settings_.process != nullptr ? *settings_.process : none;
}

}  // namespace coterie::server
