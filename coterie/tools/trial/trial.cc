// See trial.h.
#include "coterie/tools/trial/trial.h"

#include <algorithm>
#include <memory>
#include <set>

#include <fmt/format.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/ambushes.h"
#include "coterie/tools/trial/checks/clock_check.h"
#include "coterie/tools/trial/checks/memory_rules.h"
#include "coterie/tools/trial/checks/quota_rules.h"
#include "coterie/tools/trial/checks/reach.h"
#include "coterie/tools/trial/clients/access_clients.h"
#include "coterie/tools/trial/clients/collection_client.h"
#include "coterie/tools/trial/clients/connection_check.h"
#include "coterie/tools/trial/clients/feed_clients.h"
#include "coterie/tools/trial/clients/login_clients.h"
#include "coterie/tools/trial/clients/recipe_clients.h"
#include "coterie/tools/trial/clients/replay_clients.h"
#include "coterie/tools/trial/clients/steady_readers.h"
#include "coterie/tools/trial/clients/subscribers.h"
#include "coterie/tools/trial/clients/visitors.h"
#include "coterie/tools/trial/clients/zone_clients.h"
#include "coterie/tools/trial/cluster/at_rest.h"
#include "coterie/tools/trial/cluster/calm_check.h"
#include "coterie/tools/trial/cluster/copy_starts.h"
#include "coterie/tools/trial/cluster/faulty_minority.h"
#include "coterie/tools/trial/cluster/log_check.h"
#include "coterie/tools/trial/cluster/progress_check.h"
#include "coterie/tools/trial/cluster/readiness_check.h"
#include "coterie/tools/trial/cluster/script_runner.h"
#include "coterie/tools/trial/cluster/served_node.h"
#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/cluster/tiered_nodes.h"
#include "coterie/tools/trial/cluster/watched_groups.h"
#include "coterie/tools/trial/eventual_clients.h"
#include "coterie/tools/trial/judge_history.h"
#include "coterie/tools/trial/key_changes.h"
#include "coterie/tools/trial/late_clients.h"
#include "coterie/tools/trial/long_work.h"
#include "coterie/tools/trial/member_operator.h"
#include "coterie/tools/trial/operations/drills.h"
#include "coterie/tools/trial/operations/operations.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/plan_witness.h"
#include "coterie/tools/trial/plan_scripts.h"
#include "coterie/tools/trial/plan_settings.h"
#include "coterie/tools/trial/shards/sharding.h"
#include "coterie/tools/trial/side/side_runs.h"
#include "coterie/tools/trial/slow_apply.h"

namespace coterie::trial {

namespace {

constexpr Duration bootstrap_patience = seconds(20);

class Trial {
 public:
  Trial(const Plan& plan, const TrialOptions& options)
      : plan_(plan), options_(options), simulation_(simulation_options(plan)) {
    for (uint64_t i = 1; i <= plan.nodes; ++i) {
      simulation_.add_node(NodeId(i), [this, i](world::World& world) {
        const auto flags = tiered_.prepare(members_.prepare(node_options(plan_, NodeId(i))), world);
        return std::make_unique<ServedNode>(
            plan_.changes_members() ? addresses_.world_for(world, flags) : world,
            with_slow_apply(long_work_.prepare(keys_.prepare(flags)), plan_, simulation_),
            connection_limits(plan_), plan_.leases, plan_.governor);
      });
      simulation_.disk(NodeId(i)).on_effect([this, i](const sim::DiskEffect& effect) {
        watched_.took_effect(NodeId(i), effect);
        faults_->took_effect(NodeId(i), effect);
      });
    }
    watched_.allow_for(plan);
    faults_.emplace(simulation_, plan_, simulation_.options().link);
    simulation_.on_log([this](const sim::LogLine& line) {
      if (!complaint_) complaint_ = unexplained_complaint(line, plan_);
    });
    if (plan.changes_members()) faults_->follow(members_);
    groups_.set_members(serving());
    if (plan.shards > 0) add_sharding();
    if (options_.decisions) faults_->record(*options_.decisions);
    for (const auto& [number, client] : plan.clients) add_runner(number, client);
    if (plan.recipes > 0) recipes_.emplace(simulation_, plan_, oracle_, options_.edit_recipe);
    if (plan.feeds > 0) feeds_.emplace(simulation_, plan_, oracle_);
    if (Operations::are_in(plan))
      operations_.emplace(talk_setting(), groups_, watched_, awaiter(), runners_);
    if (!plan.copy_starts &&
        std::ranges::count(plan.faults, FaultKind::strikes, &PlannedFault::kind) == 0)
      return;
    watched_.follow_steps([this](const ProtocolStep& step) {
      copies_.on_step(step);
      faults_->on_step(step);
    });
  }

  TrialReport run() {
    if (options_.watch) options_.watch(simulation_);
    const bool live =
        begin() && work() && majority_lives() && all_come_to_one_state() && files_get_up_to_date();
    if (live) read_all();
    if (live && report_.passed()) check_data();
    for (auto& runner : runners_) runner->abandon();
    if (report_.passed()) watched_.finish_oracles();
    if (oracle_holds() && report_.passed()) judge_history(plan_, seen_.history, report_);
    if (report_.passed()) check_healed_cluster();
    if (report_.passed()) stage_emergencies();
    if (report_.passed() && has_side_runs(plan_)) {
      if (const auto wrong = run_sides(plan_, options_.narrate)) broken(Failure::judged, *wrong);
    }
    simulation_.on_log({});  // nodes may log while the members below are destroyed
    TrialReport result = report();
    if (options_.ended) options_.ended(result);
    return result;
  }

 private:
  void add_sharding() {
    faults_->follow(groups_);
    shards_.emplace(talk_setting(), groups_, watched_, awaiter());
  }

  TalkSetting talk_setting() {
    return {simulation_, plan_, seen_, [this](uint32_t number) {
              return connect(number, serving(), mix_seed(plan_.seed, 3'000 + number));
            }};
  }

  Sharding::Await awaiter() { return std::bind_front(&Trial::await, this); }

  void add_runner(uint32_t number, const PlannedClient& client) {
    const bool talks = client.across && client.across != ShardClientKind::lists;
    runners_.push_back(talks ? shards_->talk(number, client) : script_runner(number, client));
    runners_.back()->place(client.held);
    if (options_.decisions) runners_.back()->record(*options_.decisions);
  }

  std::unique_ptr<Runner> script_runner(uint32_t number, const PlannedClient& client) {
    const workload::ScriptOptions script = script_options(plan_, number, client);
    std::shared_ptr<SimClient>& connection = connections_[number];
    if (client.shares && connections_.contains(*client.shares))
      connection = connections_.at(*client.shares);
    if (connection == nullptr) connection = connect(number, serving(), mix_seed(script.seed, 1));
    return std::make_unique<ScriptRunner>(
        simulation_, seen_,
        client.across ? shards_->lists().script(script) : workload::make_script(script), number,
        connection);
  }

  std::shared_ptr<SimClient> connect(uint32_t number, const std::vector<NodeId>& nodes,
                                     uint64_t seed) {
    // What locks promise does not hold for keys that anybody may overwrite.
    Promises* promises = generated_ || plan_.shards > 0 ? nullptr : &watched_.control().promises;
    auto client = std::make_shared<SimClient>(simulation_, number, nodes, seed, promises);
    client->tap([this, number](NodeId node) -> std::unique_ptr<Wiretap> {
      std::unique_ptr<Wiretap> oracle = std::make_unique<ConnectionCheck>(oracle_, number, node);
      if (number >= ShardOperator::first_client) return oracle;  // operators may be refused
      return calm_.tap(std::move(oracle));
    });
    return client;
  }

  // One event, and the invariants after it.
  bool step() {
    if (!simulation_.step()) return false;
    if (!simulation_.touched().empty() && !look()) return false;
    if (!seen_.surprise.empty()) return broken(Failure::surprise, seen_.surprise);
    narrate();
    return oracle_holds();
  }

  bool oracle_holds() {
    if (access_.broken()) return broken(Failure::judged, *access_.broken());
    if (zones_.broken()) return broken(Failure::judged, *zones_.broken());
    if (copies_.broken()) return promise_broken(*copies_.broken());
    if (operations_ && !operations_->wrong().empty())
      return broken(Failure::judged, operations_->wrong());
    if (!holds(watched_.oracles())) return false;
    return !shards_ || shards_->wrong().empty() || broken(Failure::judged, shards_->wrong());
  }

  bool holds(const std::optional<WatchedGroups::Broken>& found) {
    using Kind = WatchedGroups::Broken::Kind;
    if (!found) return true;
    if (found->kind == Kind::promise) return promise_broken(found->reason);
    if (found->kind == Kind::invariant) return broken(Failure::invariant, found->reason);
    return broken(found->kind == Kind::state ? Failure::differ : Failure::judged, found->reason);
  }

  // At the machines that may have changed.
  bool look() {
    touched_.clear();
    for (const WatchedGroups::Checks* group : watched_.find_touched()) {
      for (const raft::Raft* raft : group->touched) {
        touched_.push_back(raft);
        if (ambushes_) ambushes_->look(group->name.id, *raft);
      }
    }
    const std::vector<const raft::Raft*>& control = watched_.control().touched;
    if (auto reason = members_.look(control)) return broken(Failure::invariant, *reason);
    if (plan_.changes_members()) {
      nodes_ = members_.members();
      groups_.set_members(nodes_);
    }
    faults_->look();
    if (options_.situations) options_.situations->look(simulation_, control, faults_->under_way());
    if (auto reason = faults_->unexplained_stop()) return broken(Failure::stopped, *reason);
    for (const raft::Raft* raft : touched_) {
      if (raft->hard_state().damaged && !faults_->has_damaged(raft->node()))
        return promise_broken(fmt::format(
            "node {} takes its log for damaged, and nothing has damaged it", raft->node()));
    }
    if (complaint_) return broken(Failure::invariant, *complaint_);
    if (auto reason = spinning_node(simulation_)) return broken(Failure::not_live, *reason);
    if (auto reason = tiered_.look()) return promise_broken(*std::move(reason));
    if (auto reason = keys_.look()) return promise_broken(*std::move(reason));
    if (auto reason = clocks_.look(touched_)) return promise_broken(*std::move(reason));
    return holds(watched_.look());
  }

  bool goes_on(const std::optional<std::string>& obstacle) {
    return obstacle ? broken(Failure::not_live, *obstacle) : report_.passed();
  }

  bool promise_broken(std::string reason) {
    report_.promise |= report_.passed();
    return broken(Failure::invariant, std::move(reason));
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

  bool broken(Failure failure, std::string reason) {
    if (report_.passed()) {
      report_.failure = failure;
      report_.reason = std::move(reason);
      if (failure == Failure::not_live) report_.reason += groups_.standing();
    }
    return false;
  }

  template <class Condition>
  bool run_until(Condition condition, Duration at_most) {
    const Instant end = simulation_.now() + at_most;
    while (!condition()) {
      if (simulation_.now() > end) return false;
      if (!step()) return false;
    }
    return true;
  }

  void run_for(Duration time) {
    const Instant end = simulation_.now() + time;
    run_until([&] { return simulation_.now() >= end; }, time + seconds(1));
  }

  // For conditions that take a look at every slot, and so are asked only now and then.
  bool await(const Sharding::Missing& missing) { return await_for(missing, options_.patience); }

  bool await_for(const Sharding::Missing& missing, Duration patience) {
    constexpr Duration interval = milliseconds(25);
    const Instant end = simulation_.now() + patience;
    while (const auto reason = missing()) {
      if (simulation_.now() > end) return broken(Failure::not_live, *reason);
      const Instant next = simulation_.now() + interval;
      simulation_.at(next, [] {});
      if (!run_until([&] { return simulation_.now() >= next; }, interval)) return false;
    }
    return true;
  }

  bool somebody_leads() {
    return std::any_of(nodes_.begin(), nodes_.end(), [&](NodeId node) {
      const raft::Raft* raft = raft_of(simulation_, node);
      return raft != nullptr && raft->committed_in_term();
    });
  }

  // Until then WATCH does not notice what came and went.
  bool all_features_are_there() {
    const auto has_them = [&](NodeId node) {
      const node::Replica* replica = replica_at(simulation_, node, {});
      return replica != nullptr && replica->state().feature_level() == feature_level_known;
    };
    return shards_ ? std::ranges::all_of(nodes_, has_them) : std::ranges::any_of(nodes_, has_them);
  }

  bool begin() {
    const auto ready = [&] { return somebody_leads() && all_features_are_there(); };
    if (plan_.early || run_until(ready, bootstrap_patience))
      return (!shards_ || shards_->set_up()) && (!operations_ || operations_->set_up(serving()));
    return broken(
        Failure::not_bootstrapped,
        fmt::format("the cluster was not founded within {:.0f} s: {}", bootstrap_patience.seconds(),
                    diagnose(simulation_, nodes_, nodes_.size())));
  }

  bool work() {
    for (auto& runner : runners_) runner->start();
    access_.start();
    eventual_.start();
    zones_.start();
    readers_.start();
    visitors_.start();
    logins_.start();
    replays_.start();
    collections_.start();
    if (recipes_) recipes_->start();
    if (feeds_) feeds_->start();
    faults_->start();
    if (plan_.ambushes) ambushes_.emplace(simulation_, *faults_, plan_.seed);
    members_.start(*faults_, [this](const std::vector<NodeId>& known) {
      for (auto& runner : runners_) runner->move_to(known);
      access_.move_to(known);
      eventual_.move_to(known);
      zones_.move_to(known);
      visitors_.move_to(known);
      if (recipes_) recipes_->move_to(known);
      if (feeds_) feeds_->move_to(known);
      if (shards_) shards_->move_to(known);
    });
    keys_.start();
    tiered_.start();
    if (shards_) shards_->start();
    long_work_.let_entries_be_slow(true);
    const uint64_t rare_before = rare_paths_taken();
    run_for(plan_.duration);
    if (report_.passed() && plan_.knobs.more_ms != 0 && rare_paths_taken() != rare_before) {
      COTERIE_COVERAGE_MARK("trial: more time after a rare path");
      run_for(milliseconds(static_cast<int64_t>(plan_.knobs.more_ms)));
    }
    long_work_.let_entries_be_slow(false);
    return report_.passed();
  }

  // Everybody's data survive in a majority: with that alone every client must be served.
  bool majority_lives() {
    // Once something is committed, a majority has been bootstrapped.
    const bool bootstrapped = watched_.control().invariants.committed() > Index(0);
    // While the members change, nobody knows which majority will be needed.
    const bool changing = plan_.changes_members() && !members_.settled();
    members_.finish();
    if (shards_) shards_->finish();
    // A majority of the nodes need not be one of each data group.
    const std::set<NodeId> chosen = faults_->heal_majority(bootstrapped && !changing && !shards_);
    if (changing && !members_settle()) return false;
    std::vector<NodeId> healed = serving();
    // A read replica that was added with its removed data serves nobody until it gets an empty disk.
    std::erase_if(healed, [&](NodeId node) {
      return !chosen.contains(node) || members_.holds_removed_data(node);
    });
    for (auto& runner : runners_) {
      runner->move_to(healed);
      runner->finish();
    }
    access_.finish();
    access_.move_to(healed);
    eventual_.finish();
    zones_.finish();
    if (recipes_) recipes_->finish();
    if (feeds_) feeds_->move_to(healed);
    if (!goes_on(late_.await_end(runners_, healed)) || !feed_readers_end()) return false;
    // They may all have been refused in time: one more must get what it asks for.
    return goes_on(late_.ask_until_served(healed)) && goes_on(late_.await_timeout(healed)) &&
           goes_on(late_.go_on_without_the_rest(healed));
  }

  // If the faults have kept them from comparing a mirror, they get some time for it now.
  bool feed_readers_end() {
    if (!feeds_) return true;
    run_until([&] { return !feeds_->vacuous(); }, seconds(3));
    feeds_->finish();
    return report_.passed();
  }

  bool all_come_to_one_state() {
    faults_->heal_all();
    if (!members_settle() || (operations_ && !operations_->close(serving()))) return false;
    if (!await([&] { return tiered_.unsettled(serving()); })) return false;
    for (auto& runner : runners_) runner->move_to(serving());
    if (shards_) shards_->move_to(serving());
    if (shards_ && !shards_->settle()) return false;
    visitors_.move_to(serving());
    if (!await([this] { return visitors_.unfinished(); })) return false;
    // What nodes report of themselves must have reached the state too, and so must evictions.
    const auto outdated = [&] {
      auto reason = miscounted_subscribers(simulation_, nodes_);
      if (!reason) reason = eventual_.unfinished();
      if (shards_) return reason;  // the rest is about one group with all keys
      if (!reason) reason = outdated_witness(simulation_, witness_of(plan_), nodes_[0]);
      if (!reason) reason = wrong_ceiling(plan_, members_.voters(), state_of(nodes_[0]));
      for (NodeId node : nodes_) reason = reason ? reason : miscounted_quota(state_of(node), true);
      return reason ? reason : eviction_stands_still(state_of(nodes_[0]));
    };
    if (run_until([&] { return one_state() && !outdated(); }, options_.patience)) return true;
    if (const auto reason = one_state() ? outdated() : std::nullopt)
      return broken(Failure::not_live, *reason);
    return broken(Failure::not_live, fmt::format("the replicas do not come to one state: {}{}",
                                                 diagnose(simulation_, nodes_, nodes_.size()),
                                                 standing(simulation_, nodes_)));
  }

  bool members_settle() {
    if (!plan_.changes_members()) return true;
    const auto reason = members_.settle(waiter(), options_.patience);
    return !reason || broken(Failure::not_live, *reason);
  }

  MemberOperator::RunUntil waiter() {
    return
        [this](const auto& condition, Duration at_most) { return run_until(condition, at_most); };
  }

  bool files_get_up_to_date() {
    if (!run_until([&] { return !keys_.behind(nodes_); }, options_.patience)) {
      return broken(Failure::not_live,
                    fmt::format("node {} does not replace the files under its old key{}",
                                keys_.behind(nodes_), standing(simulation_, nodes_)));
    }
    const auto reason = keys_.check_all_files();
    return !reason || promise_broken(*reason);
  }

  // Somebody leads and has committed in its term, all have applied what it has committed, and
  // nobody has anything under way that would change it.
  bool one_state() {
    if (!somebody_leads()) return false;
    for (NodeId node : nodes_) {
      const raft::Raft* raft = raft_of(simulation_, node);
      if (raft == nullptr || faults_->is_stopping(node)) return false;
      if (plan_.changes_members() ? !members_.has_its_place(node)
                                  : !is_full_member(*raft, nodes_.size()))
        return false;
      if (!node::inspect(node_of(simulation_, node))->idle()) return false;
      const Index applied = state_of(node).applied();
      if (applied != raft->commit() || raft->commit() != raft->last_index()) return false;
      if (applied != state_of(nodes_[0]).applied()) return false;
    }
    if (const auto reason = differing_states(simulation_, serving()))
      broken(Failure::differ, *reason);
    return true;
  }

  std::vector<NodeId> serving() const { return without_witness(plan_, nodes_); }
  const state::State& state_of(NodeId node) {
    return node::inspect(node_of(simulation_, node))->state();
  }

  void read_all() {
    if (!report_.passed()) return;
    const workload::ScriptOptions script = script_options(plan_, LateClients::closing);
    std::set<workload::Kind> present;
    for (const auto& [number, client] : plan_.clients) present.insert(client.kind);
    const auto read = [&](std::unique_ptr<workload::Script> reads) {
      return goes_on(late_.run(std::move(reads), LateClients::closing, serving(), script.seed));
    };
    if (shards_ && !(shards_->close() && read(shards_->lists().closing_reads(script)))) return;
    read(workload::closing_reads(script, plan_.clients.rbegin()->first + 1, present));
  }

  void check_data() {
    if (shards_) check_shards_at_rest();
    if (!goes_on(calm_.unanswered())) return;
    access_.check_data(groups_);
    auto reason = eventual_.check(groups_);
    if (!reason && recipes_) reason = recipes_->check(groups_);
    if (!reason) reason = tiered_.check(nodes_);
    if (reason) broken(Failure::judged, *reason);
  }

  void check_shards_at_rest() {
    if (!await([this] { return groups_.still_awake(); }) || !shards_->settle()) return;
    if (auto reason = groups_.wrong_at_rest()) broken(Failure::differ, *reason);
  }

  // Each of these gives the cluster further work, if the plan has its feature.
  void check_healed_cluster() {
    if (!await([this] { return visitors_.out_of_touch(); })) return;
    visitors_.visit_healed_cluster();
    if (!await([this] { return visitors_.unfinished(); })) return;
    if (!plan_.changes_members() &&
        !(goes_on(end_maintenance(simulation_, plan_, members_.voters(), waiter())) &&
          goes_on(long_work_.check(waiter()))))
      return;
    if (goes_on(check_maintenance(simulation_, plan_, members_.voters(), waiter())) &&
        goes_on(progress_.check(serving(), waiter())))
      goes_on(members_.check_removed(waiter(), options_.patience));
  }

  // The first two leave no cluster that the checks could follow further.
  void stage_emergencies() {
    calm_.end();
    const auto await_within = std::bind_front(&Trial::await_for, this);
    if (plan_.upkeep && !check_readiness(simulation_, plan_, groups_, serving(), await_within))
      return;
    if (has_drills(plan_)) {
      goes_on(run_drills(simulation_, plan_, groups_, [this] { narrate(); }));
    } else if (shards_ && plan_.freeze) {
      shards_->lose_a_majority();
    } else if (plan_.faulty_minority && await([this] { return groups_.still_awake(); })) {
      minority_.check(serving(), await_within);
    }
  }

  TrialReport report() {
    TrialReport report = report_;
    report.faults = fault_kinds_of(plan_);
    report.injected = faults_->injected();
    report.by_kind = faults_->by_kind();
    report.events = simulation_.events();
    report.digest = simulation_.digest();
    report.acknowledged = generated_ ? oracle_.answers_checked : seen_.acknowledged;
    report.commands = watched_.counts();
    report.unknown = seen_.unknown;
    report.refused = seen_.refused;
    report.leaders = watched_.leaders();
    report.member_changes = members_.acknowledged() + (shards_ ? shards_->changes() : 0);
    report.key_changes = keys_.completed();
    report.virtual_time = simulation_.now() - Instant{0};
    // What is in the history is little, or nothing of what was planned has struck.
    report.vacuous = report.acknowledged < 5 * plan_.clients.size() || access_.vacuous() ||
                     eventual_.vacuous() || zones_.vacuous() || (recipes_ && recipes_->vacuous()) ||
                     (feeds_ && feeds_->vacuous()) || (shards_ && shards_->vacuous()) ||
                     (!plan_.faults.empty() && report.injected == 0);
    report.history = std::move(seen_.history);
    report.nodes = std::move(seen_.nodes);
    return report;
  }

  const Plan& plan_;
  const TrialOptions& options_;
  PeerAddresses addresses_;               // outlives the nodes
  std::optional<std::string> complaint_;  // of log_check.h
  sim::Simulation simulation_;
  MemberOperator members_{simulation_, plan_, addresses_};
  LongWorkChecks long_work_{simulation_, plan_};
  KeyChanges keys_{simulation_, plan_};
  std::optional<FaultInjector> faults_;
  std::optional<Ambushes> ambushes_;
  TieredNodes tiered_{simulation_, plan_};
  ClockCheck clocks_{simulation_};
  Seen seen_;
  GroupReplicas groups_{simulation_};
  CalmCheck calm_{plan_, seen_, tiered_};
  FaultyMinority minority_{simulation_, plan_, groups_};
  ProgressCheck progress_{simulation_, plan_, groups_};
  WatchedGroups watched_{simulation_, keys_.all_keys()};
  Oracle& oracle_ = watched_.control().oracle;
  CopyStarts copies_{simulation_, plan_, watched_, [this](NodeId node) {
                       return faults_->has_damaged(node) ||
                              (plan_.tiering && tiered_.may_lack_values(node));
                     }};
  AccessClients access_{simulation_, plan_};
  EventualClients eventual_{simulation_, plan_, members_};
  ZoneClients zones_{simulation_, plan_};
  SteadyReaders readers_{simulation_, plan_, watched_.control().promises, oracle_};
  Visitors visitors_{simulation_, plan_, oracle_};
  LoginClients logins_{simulation_, plan_, oracle_};
  ReplayClients replays_{simulation_, plan_, oracle_};
  CollectionClient collections_{simulation_, plan_, oracle_};
  std::optional<RecipeClients> recipes_;
  std::optional<FeedClients> feeds_;
  std::optional<Sharding> shards_;
  std::optional<Operations> operations_;
  const bool generated_ = has_generated_clients(plan_);
  std::vector<NodeId> nodes_ = members_.members();
  std::map<uint32_t, std::shared_ptr<SimClient>> connections_;  // by client
  std::vector<std::unique_ptr<Runner>> runners_;
  LateClients late_{{simulation_, plan_, seen_, nodes_, options_.patience,
                     std::bind_front(&Trial::connect, this), waiter()}};
  std::vector<const raft::Raft*> touched_;
  size_t narrated_ = 0;
  TrialReport report_;  // until the end, only its verdict
};

}  // namespace

TrialReport run_trial(const Plan& plan, const TrialOptions& options) {
  // What an earlier trial of this thread has left to be freed would give this one's nodes turns.
  state::reclaim_all();
  return Trial(plan, options).run();
}

}  // namespace coterie::trial
