// The Recorder sees every command where it is executed: those on the state as its Observer
// (server/state/execution/observer.h), the others from the connection. It keeps the statistics and the slow
// log, and feeds the clients that have sent MONITOR.
//
// Times are those of execution, as in Redis: not of waiting for a majority or for the disk. A
// command is counted by the node whose client sent it, so sums over the nodes are right. MONITOR
// and the spikes of latency also see the writes of other nodes, which are executed here as well.
//
// A command that is neither slow nor monitored costs one reading of the clock and four additions.
// Its words are not copied, and its client is not looked up (docs/decisions/0019).
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/statistics/hot_keys.h"
#include "coterie/server/state/execution/observer.h"

namespace coterie::server {

class Recorder final : public state::Observer {
 public:
  // Of the arguments in one line of MONITOR; of the rest it says how much there was.
  static constexpr size_t monitored_bytes_max = 1u << 20;

  Recorder(const NodeContext& context, const Clients& clients, Measurements& measurements,
           const Requests& requests, Tenants& tenants, Permissions& permissions)
      : context_(context),
        clients_(clients),
        measurements_(measurements),
        requests_(requests),
        tenants_(tenants),
        permissions_(permissions) {
    settings_changed();
  }

  void begin(state::ObservedCall& call) override;
  void end(state::ObservedCall& call, std::string_view reply) override;
  void suspend(state::ObservedCall& call) override;
  void resume(state::ObservedCall& call) override;
  void refused(const state::CommandDefinition& command, std::string_view error) override;
  void denied(const state::DeniedRequest& denial) override;
  void logged(std::string_view text) override;
  void failed_late(const state::CommandDefinition& command) override {
    ++measurements_.commands.of(command).failed;
  }

  Duration wants_words_from() const override;

  // Runs the command and records it. REQUIRES: is_local(command), and it is not one that holds
  // subcommands and nothing else.
  Outcome run_local(const state::CommandDefinition& command, LocalCall& call);

  void set_monitor(ClientInfo& client, bool monitor);
  void settings_changed();

  std::deque<SlowCommand> slow_log;  // the newest first
  std::map<std::string_view, LatencySpikes> spikes;
  std::unique_ptr<HotKeySession> hot_keys;  // null: none was begun, or it was reset
  // For a command that was answered without the state, and not by run_local().
  void executed_locally(const Client& client, const state::ObservedCall& call, bool failed);

 private:
  const Client* requester() const;
  void count(const state::ObservedCall& call, bool failed);
  void count_for_keys(const state::ObservedCall& call, std::string_view reply);
  void note_inner_error(std::string_view error);
  void log_if_slow(const state::ObservedCall& call, const Client* client);
  void note_if_spike(const state::ObservedCall& call);
  void show_executed(const state::ObservedCall& call, std::string_view name);
  void show(const state::ObservedCall& call, std::string_view name, std::string_view source,
            const Client* client);
  void choose_nodes() { all_nodes = !monitors_.empty() || settings_.spike_ms > 0; }

  const NodeContext& context_;
  const Clients& clients_;
  Measurements& measurements_;
  const Requests& requests_;
  Tenants& tenants_;
  Permissions& permissions_;
  const HostProcess& process_ = context_.process();
  const Settings& settings_ = context_.settings();
  Duration notable_;  // what takes less is neither slow, nor a spike, nor charged to a rate
  state::ObservedCall* innermost_ = nullptr;
  Instant last_end_;
  // Of the last command within another one. It is not counted when the outer one passes it on.
  std::string inner_error_;
  const state::ObservedCall* inner_error_of_ = nullptr;  // that outer one
  uint64_t slow_commands_ = 0;
  std::set<ClientId> monitors_;
};

}  // namespace coterie::server
