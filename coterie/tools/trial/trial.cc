// See trial.h.
#include "coterie/tools/trial/trial.h"

#include <algorithm>
#include <memory>
#include <set>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/server/raft/invariants.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/access_clients.h"
#include "coterie/tools/trial/ambushes.h"
#include "coterie/tools/trial/checks/clock_check.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/memory_rules.h"
#include "coterie/tools/trial/checks/quota_rules.h"
#include "coterie/tools/trial/connection_audit.h"
#include "coterie/tools/trial/eventual_clients.h"
#include "coterie/tools/trial/feed_clients.h"
#include "coterie/tools/trial/key_changes.h"
#include "coterie/tools/trial/login_clients.h"
#include "coterie/tools/trial/long_work.h"
#include "coterie/tools/trial/member_operator.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan_settings.h"
#include "coterie/tools/trial/promises.h"
#include "coterie/tools/trial/recipe_clients.h"
#include "coterie/tools/trial/replay_clients.h"
#include "coterie/tools/trial/script_runner.h"
#include "coterie/tools/trial/served_node.h"
#include "coterie/tools/trial/site_clients.h"
#include "coterie/tools/trial/slow_apply.h"
#include "coterie/tools/trial/stall.h"
#include "coterie/tools/trial/steady_readers.h"
#include "coterie/tools/trial/subscribers.h"

namespace coterie::trial {

namespace {

constexpr Duration bootstrap_patience = seconds(20);
constexpr uint32_t closing_client = 900;  // who reads at the end
constexpr uint32_t probing_client = 901;  // who asks whether a healed majority serves

class Trial {
 public:
  Trial(const Plan& plan, const TrialOptions& options)
      : plan_(plan), options_(options), simulation_(simulation_options(plan)) {
    for (uint64_t i = 1; i <= plan.nodes; ++i) {
      simulation_.add_node(NodeId(i), [this, i](world::World& world) {
        const node::NodeOptions flags = members_.prepare(node_options(plan_, NodeId(i)));
        return std::make_unique<ServedNode>(
            plan_.changes_members() ? addresses_.world_for(world, flags) : world,
            with_slow_apply(long_work_.prepare(keys_.prepare(flags)), plan_, simulation_),
            connection_limits(plan_), plan_.leases);
      });
    }
    faults_.emplace(simulation_, plan_, simulation_.options().link);
    if (plan.changes_members()) faults_->follow(members_);
    if (options_.decisions) faults_->record(*options_.decisions);
    for (const auto& [number, client] : plan.clients) add_runner(number, client);
    if (plan.recipes > 0) recipes_.emplace(simulation_, plan_, audit_, options_.edit_recipe);
    if (plan.feeds > 0) feeds_.emplace(simulation_, plan_, audit_);
  }

  TrialReport run() {
    promises_.listen(simulation_, keys_.all_keys());
    if (options_.watch) options_.watch(simulation_);
    const bool live =
        begin() && work() && majority_lives() && all_come_to_one_state() && files_get_up_to_date();
    if (live) read_all();
    if (live && failure_ == Failure::none) access_.check_data(state_of(nodes_[0]));
    if (live && failure_ == Failure::none) {
      if (auto reason = eventual_.check(state_of(nodes_[0]))) broken(Failure::judged, *reason);
    }
    if (live && failure_ == Failure::none && recipes_) {
      if (auto reason = recipes_->check(state_of(nodes_[0]))) broken(Failure::judged, *reason);
    }
    for (auto& runner : runners_) runner->abandon();
    if (failure_ == Failure::none) audit_.finish();
    if (audit_holds() && failure_ == Failure::none && !generated_) check_history();
    if (failure_ == Failure::none && !plan_.changes_members()) check_long_work();
    if (failure_ == Failure::none) check_sites();
    if (failure_ == Failure::none) check_removed_nodes();
    TrialReport result = report();
    if (options_.ended) options_.ended(result);
    return result;
  }

 private:
  void add_runner(uint32_t number, const PlannedClient& client) {
    workload::ScriptOptions script = script_options(number);
    script.kind = client.kind;
    script.hurry = static_cast<double>(client.hurry_permille) / 1'000;
    script.conversations_max = client.conversations_max;
    script.left_out = client.left_out;
    for (const auto& [conversation, held] : client.held) script.starts[conversation] = held.at;
    std::shared_ptr<SimClient>& connection = connections_[number];
    if (client.shares && connections_.contains(*client.shares))
      connection = connections_.at(*client.shares);
    if (connection == nullptr) connection = connect(number, nodes_, mix_seed(script.seed, 1));
    runners_.push_back(std::make_unique<ScriptRunner>(
        simulation_, seen_, workload::make_script(script), number, connection));
    runners_.back()->place(client.held);
    if (options_.decisions) runners_.back()->record(*options_.decisions);
  }

  std::shared_ptr<SimClient> connect(uint32_t number, const std::vector<NodeId>& nodes,
                                     uint64_t seed) {
    // What locks promise does not hold for keys that anybody may overwrite.
    auto client = std::make_shared<SimClient>(simulation_, number, nodes, seed,
                                              generated_ ? nullptr : &promises_);
    client->tap([this, number](NodeId node) {
      return std::make_unique<ConnectionAudit>(audit_, number, node);
    });
    return client;
  }

  // One that begins when the others have ended.
  std::vector<std::unique_ptr<ScriptRunner>> late_runner(std::unique_ptr<workload::Script> script,
                                                         uint32_t number,
                                                         const std::vector<NodeId>& nodes,
                                                         uint64_t seed) {
    std::vector<std::unique_ptr<ScriptRunner>> runners;
    runners.push_back(std::make_unique<ScriptRunner>(simulation_, seen_, std::move(script), number,
                                                     connect(number, nodes, seed)));
    runners[0]->start();
    return runners;
  }

  workload::ScriptOptions script_options(uint32_t number) const {
    workload::ScriptOptions script;
    script.client = number;
    script.seed = mix_seed(plan_.seed, 1'000 + number);
    script.pause_mean = microseconds(static_cast<int64_t>(plan_.pause_us));
    script.keys = plan_.keys;
    script.value_bytes = plan_.value_bytes;
    script.commands = plan_.eventual + plan_.recipes > 0 ? sparing_commands() : data_commands();
    script.run_seed = plan_.seed;
    script.epoch_ms = simulation_.options().clock.start.ms;
    return script;
  }

  // One event, and the invariants after it.
  bool step() {
    if (!simulation_.step()) return false;
    if (!simulation_.touched().empty() && !look()) return false;
    if (!seen_.surprise.empty()) return broken(Failure::surprise, seen_.surprise);
    narrate();
    return audit_holds();
  }

  bool audit_holds() {
    if (access_.broken()) return broken(Failure::judged, *access_.broken());
    if (sites_.broken()) return broken(Failure::judged, *sites_.broken());
    const auto& found = audit_.broken();
    return !found ||
           broken(found->states_differ ? Failure::differ : Failure::judged, found->reason);
  }

  // At the machines that may have changed.
  bool look() {
    touched_.clear();
    for (NodeId node : simulation_.touched()) {
      const raft::Raft* raft = raft_of(simulation_, node);
      if (raft == nullptr) continue;
      touched_.push_back(raft);
      if (ambushes_) ambushes_->look(*raft);
      if (raft->role() == raft::Role::leader && raft->term() > newest_led_) {
        newest_led_ = raft->term();
        ++leaders_;
      }
    }
    if (auto reason = members_.look(touched_)) return broken(Failure::invariant, *reason);
    if (plan_.changes_members()) nodes_ = members_.members();
    faults_->look();
    if (options_.situations) options_.situations->look(simulation_, touched_, faults_->under_way());
    if (auto reason = faults_->unexplained_stop()) return broken(Failure::stopped, *reason);
    for (const raft::Raft* raft : touched_) {
      if (raft->hard_state().damaged && !faults_->has_damaged(raft->node()))
        return promise_broken(fmt::format(
            "node {} takes its log for damaged, and nothing has damaged it", raft->node()));
    }
    if (auto reason = keys_.look()) return promise_broken(*std::move(reason));
    if (auto reason = clocks_.look(touched_)) return promise_broken(*std::move(reason));
    // What a node has said comes before what it leads to.
    if (promises_.broken()) return promise_broken(*promises_.broken());
    if (auto held = invariants_.observe(touched_); !held)
      return broken(Failure::invariant, held.error().message);
    promises_.observe(touched_);
    for (const raft::Raft* raft : touched_) {
      audit_.look(*raft, state_of(raft->node()));
      audit_.look_at_clients(node_of(simulation_, raft->node())->replica()->session());
    }
    return !promises_.broken() || promise_broken(*promises_.broken());
  }

  bool promise_broken(std::string reason) {
    promise_ |= failure_ == Failure::none;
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
    if (failure_ == Failure::none) {
      failure_ = failure;
      reason_ = std::move(reason);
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

  bool somebody_leads() {
    return std::any_of(nodes_.begin(), nodes_.end(), [&](NodeId node) {
      const raft::Raft* raft = raft_of(simulation_, node);
      return raft != nullptr && raft->committed_in_term();
    });
  }

  // Until then WATCH does not notice what came and went.
  bool all_features_are_there() {
    return std::any_of(nodes_.begin(), nodes_.end(), [&](NodeId id) {
      const node::ControlGroup* node = node_of(simulation_, id);
      return node != nullptr && node->replica() != nullptr &&
             node->replica()->state().feature_level() == feature_level_known;
    });
  }

  bool begin() {
    const auto ready = [&] { return somebody_leads() && all_features_are_there(); };
    if (plan_.early || run_until(ready, bootstrap_patience)) return true;
    return broken(
        Failure::not_bootstrapped,
        fmt::format("the cluster was not founded within {:.0f} s: {}", bootstrap_patience.seconds(),
                    diagnose(simulation_, nodes_, nodes_.size())));
  }

  bool work() {
    for (auto& runner : runners_) runner->start();
    access_.start();
    eventual_.start();
    sites_.start();
    readers_.start();
    logins_.start();
    replays_.start();
    if (recipes_) recipes_->start();
    if (feeds_) feeds_->start();
    faults_->start();
    if (plan_.ambushes) ambushes_.emplace(simulation_, *faults_, plan_.seed);
    members_.start(*faults_, [this](const std::vector<NodeId>& known) {
      for (auto& runner : runners_) runner->move_to(known);
      access_.move_to(known);
      eventual_.move_to(known);
      sites_.move_to(known);
      if (recipes_) recipes_->move_to(known);
      if (feeds_) feeds_->move_to(known);
    });
    keys_.start();
    long_work_.let_entries_be_slow(true);
    const Instant end = simulation_.now() + plan_.duration;
    run_until([&] { return simulation_.now() >= end; }, plan_.duration + seconds(1));
    long_work_.let_entries_be_slow(false);
    return failure_ == Failure::none;
  }

  // Everybody's data survive in a majority: with that alone every client must be served.
  bool majority_lives() {
    // Once something is committed, a majority has been bootstrapped.
    const bool bootstrapped = invariants_.committed() > Index(0);
    // While the members change, nobody knows which majority will be needed.
    const bool changing = plan_.changes_members() && !members_.settled();
    members_.finish();
    const std::set<NodeId> chosen = faults_->heal_majority(bootstrapped && !changing);
    if (changing && !members_settle()) return false;
    std::vector<NodeId> healed = nodes_;
    // A read replica that was added with its removed data serves nobody until it gets an empty disk.
    std::erase_if(healed, [&](NodeId node) {
      return !chosen.contains(node) || members_.holds_removed_data(node);
    });
    for (auto& runner : runners_) {
      runner->move_to(healed);
      runner->finish();
    }
    access_.finish(healed);
    eventual_.finish();
    sites_.finish();
    if (recipes_) recipes_->finish();
    if (feeds_) feeds_->move_to(healed);
    if (!all_end(runners_, healed) || !feed_readers_end()) return false;
    // They may all have been refused in time: one more must get what it asks for.
    return ask_until_served(healed) && time_goes_on(healed) && go_on_without_the_rest(healed);
  }

  // If the faults have kept them from comparing a mirror, they get some time for it now.
  bool feed_readers_end() {
    if (!feeds_) return true;
    run_until([&] { return !feeds_->vacuous(); }, seconds(3));
    feeds_->finish();
    return failure_ == Failure::none;
  }

  // Who waits for a moment is told when it is over, though nobody else writes anything.
  bool time_goes_on(const std::vector<NodeId>& healed) {
    constexpr Duration most = milliseconds(1'500);
    workload::Step wait;
    wait.words = {"BLPOP", "nobody-pushes", "0.05"};
    wait.patience = most;
    const auto client = connect(probing_client, healed, plan_.seed);
    waiting_.push_back(client);
    // An election may come between.
    for (int attempt = 0; attempt < 3; ++attempt) {
      std::optional<workload::Answer> came;
      client->command(wait, [&](workload::Answer answer) { came = std::move(answer); });
      if (!run_until([&] { return came.has_value(); }, most + seconds(1))) break;
      if (came->value && !came->value->is_error()) return true;
    }
    return broken(Failure::not_live,
                  fmt::format("a BLPOP of 50 ms is not answered within {} ms in an idle cluster{}",
                              most.ms(), standing(simulation_, nodes_)));
  }

  // Long enough for sessions to be closed, and for the log to leave behind who is frozen.
  bool go_on_without_the_rest(const std::vector<NodeId>& healed) {
    if (plan_.frozen_ms == 0) return true;
    const Instant end = simulation_.now() + milliseconds(static_cast<int64_t>(plan_.frozen_ms));
    workload::ScriptOptions script = script_options(probing_client);
    script.seed += 1'000'000;
    script.pause_mean = milliseconds(20);
    auto working = late_runner(workload::make_script(script), probing_client, healed, script.seed);
    run_until([&] { return simulation_.now() >= end; }, end - simulation_.now());
    working[0]->finish();
    const bool ended = failure_ == Failure::none && all_end(working, healed);
    probers_.push_back(std::move(working[0]));
    return ended;
  }

  bool all_end(const std::vector<std::unique_ptr<ScriptRunner>>& runners,
               const std::vector<NodeId>& healed) {
    const auto waiting = [&] {
      return std::find_if(runners.begin(), runners.end(),
                          [](const auto& runner) { return !runner->done(); });
    };
    if (run_until([&] { return waiting() == runners.end(); }, options_.patience)) return true;
    if (failure_ != Failure::none) return false;
    const auto who = waiting();
    return broken(Failure::not_live,
                  fmt::format("{}; {} waits{}", diagnose(simulation_, healed, nodes_.size()),
                              who == runners.end() ? "nobody" : (*who)->describe(),
                              standing(simulation_, nodes_)));
  }

  bool ask_until_served(const std::vector<NodeId>& healed) {
    const Instant end = simulation_.now() + options_.patience;
    for (uint64_t round = 0; simulation_.now() <= end; ++round) {
      const uint64_t before = seen_.acknowledged;
      workload::ScriptOptions script = script_options(probing_client);
      script.seed += round;
      script.conversations_max = 3;
      script.pause_mean = milliseconds(5);
      auto probe = late_runner(workload::make_script(script), probing_client, healed, script.seed);
      const bool ended = all_end(probe, healed);
      probers_.push_back(std::move(probe[0]));
      if (!ended) return false;
      if (seen_.acknowledged == before + script.conversations_max) return true;
    }
    return broken(Failure::not_live, fmt::format("{}; a new client is refused again and again{}",
                                                 diagnose(simulation_, healed, nodes_.size()),
                                                 standing(simulation_, nodes_)));
  }

  bool all_come_to_one_state() {
    faults_->heal_all();
    if (!members_settle()) return false;
    for (auto& runner : runners_) runner->move_to(nodes_);
    // What nodes report of themselves must have reached the state too, and so must evictions.
    const auto outdated = [&] {
      auto reason = miscounted_subscribers(simulation_, nodes_);
      if (!reason) reason = eventual_.unfinished();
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

  void check_removed_nodes() {
    if (auto reason = members_.check_removed(waiter(), options_.patience))
      broken(Failure::not_live, *reason);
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
    std::optional<std::pair<Index, uint64_t>> first;
    for (NodeId node : nodes_) {
      const raft::Raft* raft = raft_of(simulation_, node);
      if (raft == nullptr || faults_->is_stopping(node)) return false;
      if (plan_.changes_members()
              ? !members_.has_its_place(node)
              : !raft->may_vote() || raft->membership().voters() != nodes_.size())
        return false;
      if (!node_of(simulation_, node)->replica()->idle()) return false;
      const Index applied = state_of(node).applied();
      if (applied != raft->commit() || raft->commit() != raft->last_index()) return false;
      if (first && first->first != applied) return false;
      if (!first) first = {applied, 0};
    }
    // Digests cost a walk over the state: only now.
    first->second = state_of(nodes_[0]).digest();
    for (NodeId node : nodes_) {
      if (state_of(node).digest() == first->second) continue;
      broken(Failure::differ, fmt::format("nodes {} and {} hold different states at index {}",
                                          nodes_[0], node, first->first));
      return true;
    }
    return true;
  }

  const state::State& state_of(NodeId node) {
    return node_of(simulation_, node)->replica()->state();
  }

  void read_all() {
    if (failure_ != Failure::none) return;
    const workload::ScriptOptions script = script_options(closing_client);
    std::set<workload::Kind> present;
    for (const auto& [number, client] : plan_.clients) present.insert(client.kind);
    auto closing =
        late_runner(workload::closing_reads(script, plan_.clients.rbegin()->first + 1, present),
                    closing_client, nodes_, script.seed);
    all_end(closing, nodes_);
    probers_.push_back(std::move(closing[0]));
  }

  void check_history() {
    if (auto known = checker::check_vocabulary(seen_.history, checker::Model::automatic); !known) {
      broken(Failure::surprise, known.error().message);
      return;
    }
    const checker::CheckResult checked =
        checker::check_history(seen_.history, checker::Model::automatic, checker_bounds(plan_));
    key_ = checked.key;
    shown_by_ = checked.operations;
    if (checked.verdict == checker::Verdict::violated) broken(Failure::judged, checked.why);
    if (checked.verdict == checker::Verdict::bound_met) broken(Failure::bound_met, checked.why);
  }

  void check_long_work() {
    auto reason = end_maintenance(simulation_, plan_, members_.voters(), waiter());
    if (!reason) reason = long_work_.check(waiter());
    if (reason) broken(Failure::not_live, *reason);
  }

  void check_sites() {
    const auto reason = check_maintenance(simulation_, plan_, members_.voters(), waiter());
    if (reason) broken(Failure::not_live, *reason);
  }

  TrialReport report() {
    TrialReport report;
    report.failure = failure_;
    report.promise = promise_;
    report.reason = reason_;
    report.operations = shown_by_;
    report.key = key_;
    report.faults = fault_kinds_of(plan_);
    report.injected = faults_->injected();
    report.by_kind = faults_->by_kind();
    report.events = simulation_.events();
    report.digest = simulation_.digest();
    report.acknowledged = generated_ ? audit_.answers_checked : seen_.acknowledged;
    report.commands = audit_.counts();
    report.unknown = seen_.unknown;
    report.refused = seen_.refused;
    report.leaders = leaders_;
    report.member_changes = members_.acknowledged();
    report.key_changes = keys_.completed();
    report.virtual_time = simulation_.now() - Instant{0};
    // What is in the history is little, or nothing of what was planned has struck.
    report.vacuous = report.acknowledged < 5 * plan_.clients.size() || access_.vacuous() ||
                     eventual_.vacuous() || sites_.vacuous() || (recipes_ && recipes_->vacuous()) ||
                     (feeds_ && feeds_->vacuous()) ||
                     (!plan_.faults.empty() && report.injected == 0);
    report.history = std::move(seen_.history);
    report.nodes = std::move(seen_.nodes);
    return report;
  }

  const Plan& plan_;
  const TrialOptions& options_;
  PeerAddresses addresses_;  // outlives the nodes
  sim::Simulation simulation_;
  MemberOperator members_{simulation_, plan_, addresses_};
  LongWorkChecks long_work_{simulation_, plan_};
  KeyChanges keys_{simulation_, plan_};
  std::optional<FaultInjector> faults_;
  std::optional<Ambushes> ambushes_;
  ClockCheck clocks_{simulation_};
  Seen seen_;
  raft::Invariants invariants_;
  Promises promises_{invariants_};
  Audit audit_;
  AccessClients access_{simulation_, plan_};
  EventualClients eventual_{simulation_, plan_, members_};
  SiteClients sites_{simulation_, plan_};
  SteadyReaders readers_{simulation_, plan_, promises_};
  LoginClients logins_{simulation_, plan_, audit_};
  ReplayClients replays_{simulation_, plan_, audit_};
  std::optional<RecipeClients> recipes_;
  std::optional<FeedClients> feeds_;
  const bool generated_ = has_generated_clients(plan_);
  std::vector<NodeId> nodes_ = members_.members();
  std::map<uint32_t, std::shared_ptr<SimClient>> connections_;  // by client
  std::vector<std::unique_ptr<ScriptRunner>> runners_;
  // Kept: what they have scheduled may still come.
  std::vector<std::unique_ptr<ScriptRunner>> probers_;
  std::vector<std::shared_ptr<SimClient>> waiting_;
  std::vector<const raft::Raft*> touched_;
  Term newest_led_;
  uint64_t leaders_ = 0;
  size_t narrated_ = 0;
  Failure failure_ = Failure::none;
  bool promise_ = false;  // was broken
  std::string reason_;
  std::vector<size_t> shown_by_;
  std::string key_;
};

}  // namespace

TrialReport run_trial(const Plan& plan, const TrialOptions& options) {
  COTERIE_ASSERT(plan.shards == 0);
  // What an earlier trial of this thread has left to be freed would give this one's nodes turns.
  state::reclaim_all();
  return Trial(plan, options).run();
}

}  // namespace coterie::trial
