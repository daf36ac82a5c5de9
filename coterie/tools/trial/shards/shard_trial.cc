// See shard_trial.h.
#include "coterie/tools/trial/shards/shard_trial.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "coterie/server/raft/invariants.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/checker/list_append/list_append.h"
#include "coterie/tools/trial/plan_settings.h"
#include "coterie/tools/trial/shards/lost_majority.h"
#include "coterie/tools/trial/shards/shard_operator.h"
#include "coterie/tools/trial/shards/workloads.h"
#include "coterie/tools/workload/conversation.h"
#include "coterie/tools/workload/list_append.h"

namespace coterie::trial {

namespace {

// Client 900 reads at the end. Client 700 sets the workloads up and closes them.
constexpr uint32_t last_reader = 900, steward = 700, operators_from = 910;

// REQUIRES: kind != lists
std::unique_ptr<Workload> make_workload(ShardClientKind kind) {
  constexpr std::unique_ptr<Workload> (*makers[shard_client_kinds - 1])() = {
      accounts_workload, items_workload,   waiters_workload,   sleepers_workload, tokens_workload,
      census_workload,   flushes_workload, deadlines_workload, catalog_workload,  order_workload,
      room_workload,     feeds_workload,   creations_workload, evictions_workload};
  return makers[static_cast<size_t>(kind)]();
}

// A replica loads few of the snapshots that it writes, so the trial loads some too.
constexpr uint64_t entries_between_snapshots = 256;

Result<void> check_snapshot_of(const state::State& state) {
  state::SnapshotSource source(state);
  state::SnapshotLoader loader;
  while (const auto piece = source.next(64 << 10)) COTERIE_CHECK(loader.feed(piece->view()));
  COTERIE_TRY(loaded, loader.finish());
  if (loaded.digest() != state.digest())
    return fail(Fault::corrupt, "snapshot that does not hold the state");
  return {};
}

// Notes the first error that tells of trouble in the cluster.
class TroubleTap final : public Wiretap {
 public:
  explicit TroubleTap(std::string& trouble) : trouble_(trouble) {}
  void sent(const std::vector<std::string>&) override {}
  void arrived(Index) override {}
  void pushed(const resp::Value&) override {}
  void answered(const resp::Value& value) override {
    if (!value.is_error() || !trouble_.empty() || value.text.starts_with("OOM")) return;
    if (workload::says_not_executed(value.text) || value.text.starts_with("UNKNOWN"))
      trouble_ = "without any fault, a client is answered: " + value.text;
  }

 private:
  std::string& trouble_;
};

class ShardTrial {
 public:
  ShardTrial(const Plan& plan, const TrialOptions& options)
      : plan_(plan), options_(options), simulation_(simulation_options(plan)) {
    for (uint64_t i = 1; i <= plan.nodes; ++i) {
      simulation_.add_node(NodeId(i), [this, i](world::World& world) {
        return std::make_unique<ServedNode>(world, node_options(plan_, NodeId(i)),
                                            connection_limits(plan_), plan_.leases);
      });
    }
    nodes_ = simulation_.nodes();
    groups_.emplace(simulation_);
    operator_.emplace(setting_, *groups_);
    faults_.emplace(simulation_, plan_, simulation_.options().link);
    faults_->follow(*groups_);
    if (options_.decisions) faults_->record(*options_.decisions);
    for (const auto& [number, client] : plan.clients) add_client(number, client);
    steward_.emplace(setting_, steward);
  }

  TrialReport run() {
    if (options_.watch) options_.watch(simulation_);
    if (begin() && work() && clients_end() && settle() && close() && settle()) check_at_rest();
    for (auto& runner : runners_) runner->abandon();
    if (report_.passed()) check_history();
    if (report_.passed() && plan_.freeze) lose_a_majority();
    finish_report();
    if (options_.ended) options_.ended(report_);
    return std::move(report_);
  }

 private:
  workload::ScriptOptions script_options(uint32_t number) const {
    workload::ScriptOptions script;
    script.client = number;
    script.seed = mix_seed(plan_.seed, 1'000 + number);
    script.pause_mean = microseconds(static_cast<int64_t>(plan_.pause_us));
    script.keys = plan_.keys;
    script.value_bytes = plan_.value_bytes;
    script.run_seed = plan_.seed;
    return script;
  }

  std::shared_ptr<SimClient> connect(uint32_t number) {
    auto client = std::make_shared<SimClient>(simulation_, number, nodes_,
                                              mix_seed(plan_.seed, 3'000 + number));
    if (plan_.faults.empty() && number < operators_from)
      client->tap([this](NodeId) { return std::make_unique<TroubleTap>(trouble_); });
    return client;
  }

  void add_client(uint32_t number, const PlannedClient& client) {
    if (client.across && client.across != ShardClientKind::lists) {
      std::unique_ptr<Workload>& workload = workloads_[*client.across];
      if (workload == nullptr) workload = make_workload(*client.across);
      talks_.push_back(std::make_unique<Talk>(setting_, number, client));
      return;
    }
    workload::ScriptOptions script = script_options(number);
    script.kind = client.kind;
    script.hurry = static_cast<double>(client.hurry_permille) / 1'000;
    script.conversations_max = client.conversations_max;
    script.left_out = client.left_out;
    for (const auto& [conversation, held] : client.held) script.starts[conversation] = held.at;
    std::shared_ptr<SimClient>& connection = connections_[number];
    if (client.shares && connections_.contains(*client.shares))
      connection = connections_.at(*client.shares);
    if (connection == nullptr) connection = connect(number);
    runners_.push_back(std::make_unique<ScriptRunner>(
        simulation_, seen_, client.across ? lists_.script(script) : workload::make_script(script),
        number, connection));
    runners_.back()->place(client.held);
    if (options_.decisions) runners_.back()->record(*options_.decisions);
  }

  bool broken(Failure failure, std::string reason) {
    if (report_.passed()) {
      report_.failure = failure;
      report_.reason = std::move(reason);
    }
    return false;
  }

  // One event, and the invariants after it.
  bool step() {
    if (!simulation_.step()) return false;
    narrate();
    for (NodeId node : simulation_.touched()) {
      for (const auto& [group, running] : groups_->running_on(node)) look_at(group, *running);
    }
    if (!simulation_.touched().empty()) {
      faults_->look();
      if (auto reason = faults_->unexplained_stop()) broken(Failure::stopped, *reason);
    }
    if (!seen_.surprise.empty()) broken(Failure::surprise, seen_.surprise);
    if (!trouble_.empty() && !majority_lost_) broken(Failure::surprise, trouble_);
    if (!setting_.wrong.empty()) broken(Failure::judged, setting_.wrong);
    return report_.passed();
  }

  void look_at(GroupId group, const node::Group& running) {
    // A data group may be bootstrapped twice before the map has its identity. The cluster may not.
    Watched& watched =
        watched_[{group, group == state::control_group ? ClusterId() : running.cluster()}];
    const node::Replica& replica = *running.replica();
    const raft::Raft& raft = replica.raft();
    if (auto held = watched.invariants.observe(raft); !held)
      broken(Failure::invariant, fmt::format("group {}: {}", group, held.error().message));
    if (raft.role() == raft::Role::leader && raft.term() > watched.newest_led) {
      watched.newest_led = raft.term();
      ++report_.leaders;
    }
    const auto& shard = replica.state().data().shard;
    if (shard == nullptr) return;
    if (shard->mismatches != 0) {
      broken(Failure::judged,
             fmt::format("in group {} a step's reply differs from the rehearsal's", group));
    }
    if (replica.state().applied() >= watched.snapshot_at + entries_between_snapshots) {
      watched.snapshot_at = replica.state().applied();
      if (auto held = check_snapshot_of(replica.state()); !held)
        broken(Failure::invariant,
               fmt::format("group {} writes a {}", group, held.error().message));
    }
    slots_have_moved_ |= working_ && shard->slots_arrived != Revision();
  }

  void narrate() {
    if (!options_.narrate) return;
    const auto& lines = simulation_.log_lines();
    for (; narrated_ < lines.size(); ++narrated_) {
      const sim::LogLine& line = lines[narrated_];
      options_.narrate(fmt::format("{:10.6f} node {}: {}", (line.when - Instant{0}).seconds(),
                                   line.node, line.text));
    }
  }

  bool run_for(Duration time) {
    const Instant end = simulation_.now() + time;
    simulation_.at(end, [] {});
    while (simulation_.now() < end) {
      if (!step()) return false;
    }
    return true;
  }

  // Until nothing is missing. That may take a look at every slot, and is asked only now and then.
  using Missing = std::function<std::optional<std::string>()>;
  bool await(const Missing& missing, Failure failure = Failure::not_live) {
    const Instant end = simulation_.now() + options_.patience;
    while (const auto reason = missing()) {
      if (simulation_.now() > end) return broken(failure, *reason + groups_->standing());
      if (!run_for(milliseconds(25))) return false;
    }
    return true;
  }

  bool await_talk(const Talk& talk) {
    return await(
        [&] { return talk.idle() ? std::nullopt : std::optional(talk.describe() + " waits"); });
  }

  bool begin() {
    const auto unready = [&]() -> std::optional<std::string> {
      for (NodeId node : nodes_) {
        const node::Replica* replica = groups_->replica(node, state::control_group);
        if (replica == nullptr || replica->state().feature_level() != feature_level_known)
          return fmt::format("node {} is not in a cluster with all features", node);
      }
      return {};
    };
    if (!await(unready, Failure::not_bootstrapped)) return false;
    for (auto& [kind, workload] : workloads_) {
      workload->set_up(*steward_);
      if (!await_talk(*steward_) || !use_database_0()) return false;
    }
    return true;
  }

  bool use_database_0() {
    steward_->insist({{"SELECT", "0"}}, {});
    return await_talk(*steward_);
  }

  bool work() {
    working_ = true;
    for (auto& runner : runners_) runner->start();
    for (auto& talk : talks_) talk->start(*workloads_.at(*plan_.clients.at(talk->number()).across));
    faults_->start();
    operator_->start();
    const bool passed = run_for(plan_.duration);
    working_ = false;
    return passed;
  }

  bool clients_end() {
    operator_->finish();
    faults_->heal_all();
    for (auto& runner : runners_) runner->finish();
    for (auto& talk : talks_) talk->finish();
    return runners_end() &&
           std::ranges::all_of(talks_, [&](const auto& talk) { return await_talk(*talk); });
  }

  bool runners_end() {
    return await([&]() -> std::optional<std::string> {
      for (const auto& runner : runners_) {
        if (!runner->done()) return runner->describe() + " waits";
      }
      return {};
    });
  }

  bool settle() {
    return await([&] {
      operator_->shard_if_needed();
      return operator_->idle() ? groups_->unsettled() : "the operator gets no answer";
    });
  }

  // What was acknowledged must be there.
  bool close() {
    for (auto& [kind, workload] : workloads_) {
      workload->close(*steward_);
      if (!await_talk(*steward_) || !use_database_0()) return false;
    }
    std::set<workload::Kind> present;
    for (const auto& [number, client] : plan_.clients) present.insert(client.kind);
    const workload::ScriptOptions script = script_options(last_reader);
    return read_at_the_end(lists_.closing_reads(script)) &&
           read_at_the_end(
               workload::closing_reads(script, plan_.clients.rbegin()->first + 1, present));
  }

  bool read_at_the_end(std::unique_ptr<workload::Script> reads) {
    runners_.push_back(std::make_unique<ScriptRunner>(simulation_, seen_, std::move(reads),
                                                      last_reader, connect(last_reader)));
    runners_.back()->start();
    return runners_end();
  }

  void check_at_rest() {
    if (auto reason = groups_->wrong_at_rest()) broken(Failure::differ, *reason);
    const bool hurried = std::ranges::any_of(
        plan_.clients, [](const auto& client) { return client.second.hurry_permille != 0; });
    if (plan_.faults.empty() && !hurried && seen_.unknown != 0)
      broken(Failure::not_live, "without any fault, a client gets no answer in time");
  }

  void check_history() {
    check_part(true, checker::check_list_append);
    check_part(false, [&](const checker::History& part) {
      return checker::check_history(part, checker::Model::automatic, checker_bounds(plan_));
    });
  }

  template <class Check>
  void check_part(bool of_lists, Check check) {
    if (!report_.passed()) return;
    checker::History part;
    std::vector<size_t> places;
    for (size_t i = 0; i < seen_.history.size(); ++i) {
      if (workload::is_list_append(seen_.history[i]) != of_lists) continue;
      part.push_back(seen_.history[i]);
      places.push_back(i);
    }
    const checker::CheckResult checked = check(part);
    if (checked.verdict == checker::Verdict::holds) return;
    report_.key = checked.key;
    for (const size_t index : checked.operations) report_.operations.push_back(places[index]);
    broken(checked.verdict == checker::Verdict::violated ? Failure::judged : Failure::bound_met,
           checked.why);
  }

  void lose_a_majority() {
    majority_lost_ = true;
    if (stop_a_majority(simulation_, *groups_->map(), *steward_)) await_talk(*steward_);
  }

  void finish_report() {
    report_.faults = fault_kinds_of(plan_);
    report_.injected = faults_->injected();
    report_.by_kind = faults_->by_kind();
    report_.events = simulation_.events();
    report_.digest = simulation_.digest();
    report_.acknowledged = seen_.acknowledged;
    report_.unknown = seen_.unknown;
    report_.refused = seen_.refused;
    report_.member_changes = operator_->acknowledged();
    report_.virtual_time = simulation_.now() - Instant{0};
    report_.vacuous = !slots_have_moved_ || (!plan_.faults.empty() && report_.injected == 0);
    report_.history = std::move(seen_.history);
    report_.nodes = std::move(seen_.nodes);
  }

  struct Watched {
    raft::Invariants invariants;
    Term newest_led;
    Index snapshot_at;
  };

  const Plan& plan_;
  const TrialOptions& options_;
  sim::Simulation simulation_;
  std::vector<NodeId> nodes_;
  Seen seen_;
  TalkSetting setting_{simulation_, plan_, seen_,
                       [this](uint32_t number) { return connect(number); }, options_.decisions};
  std::optional<GroupReplicas> groups_;
  std::optional<ShardOperator> operator_;
  std::optional<FaultInjector> faults_;
  std::map<std::pair<GroupId, ClusterId>, Watched> watched_;
  workload::ListAppend lists_{{.lists = plan_.keys + 2}};
  std::map<ShardClientKind, std::unique_ptr<Workload>> workloads_;
  std::map<uint32_t, std::shared_ptr<SimClient>> connections_;  // by client
  std::vector<std::unique_ptr<ScriptRunner>> runners_;
  std::vector<std::unique_ptr<Talk>> talks_;
  std::optional<Talk> steward_;
  std::string trouble_;
  size_t narrated_ = 0;
  bool working_ = false, slots_have_moved_ = false, majority_lost_ = false;
  TrialReport report_;
};

}  // namespace

TrialReport run_any_trial(const Plan& plan, const TrialOptions& options) {
  if (plan.shards == 0) return run_trial(plan, options);
  state::reclaim_all();  // as in run_trial()
  return ShardTrial(plan, options).run();
}

ShrinkOptions any_shrink_options() {
  ShrinkOptions options;
  options.run = [](const Plan& plan) { return run_any_trial(plan); };
  options.record = [](const Plan& plan) {
    Decisions decisions;
    TrialOptions trial;
    trial.decisions = &decisions;
    run_any_trial(plan, trial);
    return decisions;
  };
  return options;
}

}  // namespace coterie::trial
