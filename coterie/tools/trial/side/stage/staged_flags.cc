// See staged_flags.h.
#include "coterie/tools/trial/side/stage/staged_flags.h"

#include <utility>

namespace coterie::trial {

namespace {

void lower_staged_limits(const std::map<std::string, std::string>& flags,
                         server::ConnectionLimits& limits) {
  const std::pair<const char*, size_t*> named[] = {
      {"clients", &limits.clients_max},
      {"commands-resumed", &limits.commands_resumed_per_turn_max},
      {"pending-bytes", &limits.pending_bytes_max},
      {"unanswered-bytes", &limits.unanswered_bytes_max},
      {"held-input-bytes", &limits.held_input_bytes_max},
      {"blocked-input-bytes", &limits.blocked_input_bytes_max},
      {"input-bytes", &limits.input.total_bytes_max},
      {"free-input-bytes", &limits.input.free_bytes},
      {"output-bytes", &limits.output.total_bytes_max},
      {"window-bytes", &limits.output.window_bytes},
      {"free-output-bytes", &limits.output.free_bytes},
      {"subscription-bytes", &limits.subscription_bytes_max},
      {"subscribed-names-bytes", &limits.subscribed_names_bytes_max},
      {"watched", &limits.watched_max},
      {"watched-bytes", &limits.watched_bytes_max},
      {"transaction-bytes", &limits.transaction_bytes_max},
      {"transaction-memory", &limits.transaction_memory_max}};
  for (const auto& [name, limit] : named) {
    if (flags.contains(name)) *limit = std::stoull(flags.at(name));
  }
  limits.input.turn_max = limits.output.pause_max = seconds(2);
}

}  // namespace

void apply_staged_flags(const std::map<std::string, std::string>& flags, server::Settings& settings,
                        node::NodeOptions& options) {
  using server::Personality;
  const auto text = [&](const char* name) { return flags.contains(name) ? flags.at(name) : ""; };
  lower_staged_limits(flags, settings.limits);
  settings.password = text("requirepass");
  settings.protected_mode = flags.contains("protected-mode");
  settings.reset_default_user = text("reset-default-user");
  settings.acl_file.path = text("aclfile");
  settings.acl_file.may_be_edited = flags.contains("aclfile-edited");
  settings.acl_file.replaces_users = flags.contains("aclfile-replaces");
  if (flags.contains("debug")) settings.debug_access = server::DebugAccess::local;
  if (flags.contains("temporary")) settings.stand_in = server::StandIn::temporary;
  if (flags.contains("feature-level"))
    settings.feature_level_max = static_cast<uint16_t>(std::stoi(text("feature-level")));
  if (text("personality") == "single") settings.personality = Personality::single;
  if (text("personality") == "cluster") settings.personality = Personality::cluster;
  if (text("personality") == "sentinel") settings.personality = Personality::sentinel;
  settings.has_cluster_port = flags.contains("cluster-port");
  if (settings.has_cluster_port)
    options.cluster_port = static_cast<uint16_t>(7'400 + options.node.value);
  options.replica.raft.witness |= flags.contains("witness");
  settings.witness = options.replica.raft.witness;
  options.zone = text("zone");
  if (flags.contains("ceiling")) options.replica.memory_ceiling = std::stoull(text("ceiling"));
  if (!flags.contains("tiering")) return;
  options.replica.tiering.on = true;
  options.replica.tiering.cache_bytes = options.replica.tiering.burst_bytes = 0;
}

}  // namespace coterie::trial
