// See check_maintenance() in zone_clients.h.
#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/tools/trial/clients/zone_clients.h"
#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::trial {

namespace {

constexpr uint32_t maintenance_client = 899;
// The first leaves room for a few attempts to hand over.
constexpr Duration moves_within = seconds(20), stays_away_for = seconds(3);

class Maintenance {
 public:
  Maintenance(sim::Simulation& simulation, const Plan& plan, const std::vector<NodeId>& voters,
              const AwaitCondition& run_until)
      : simulation_(simulation), plan_(plan), run_until_(run_until), nodes_(voters) {}

  std::optional<std::string> run() {
    if (undo_all() && drain_leader() && undo_all()) prefer_a_zone();
    return broken_;
  }

  std::optional<std::string> end() {
    undo_all();
    return broken_;
  }

 private:
  using Words = std::vector<std::string>;
  struct Visitor {
    SimClient connection;
    std::optional<workload::Answer> answer = {};
  };

  bool fails(std::string reason) {
    if (!broken_) broken_ = std::move(reason) + standing(simulation_, nodes_);
    return false;
  }

  // The one of the newest term, if it has committed an entry.
  NodeId leader() const {
    const raft::Raft* newest = nullptr;
    for (NodeId node : nodes_) {
      const raft::Raft* raft = raft_of(simulation_, node);
      if (raft != nullptr && (newest == nullptr || raft->term() > newest->term() ||
                              (raft->term() == newest->term() && raft->committed_in_term())))
        newest = raft;
    }
    return newest != nullptr && newest->committed_in_term() ? newest->node() : NodeId();
  }

  std::shared_ptr<Visitor> visit(NodeId node) {
    auto visitor = std::shared_ptr<Visitor>(
        new Visitor{SimClient(simulation_, maintenance_client, {node}, plan_.seed)});
    simulation_.after(seconds(3'600), [visitor] {});  // events of the simulation refer to it
    return visitor;
  }

  static void send(Visitor& visitor, Words words, bool same_connection = false) {
    visitor.answer.reset();
    visitor.connection.command(
        {{}, {}, std::move(words), moves_within, same_connection},
        [&visitor](workload::Answer answer) { visitor.answer = std::move(answer); });
  }

  // False: the connection has ended, or the reply is an error.
  bool call(Visitor& visitor, Words words, bool same_connection = false) {
    send(visitor, std::move(words), same_connection);
    return run_until_([&] { return visitor.answer.has_value(); }, moves_within * 2) &&
           visitor.answer->value && !visitor.answer->value->is_error();
  }

  bool order(const Words& words) {
    const auto visitor = visit(nodes_[0]);
    for (int attempt = 0; attempt < 5; ++attempt) {
      if (call(*visitor, words)) return true;
    }
    return fails(fmt::format("{} {} fails in a healthy cluster", words[0], words[1]));
  }

  bool undo_all() {
    if (!order({"CONFIG", "SET", "prefer-zone", ""})) return false;
    const auto drained = node::inspect(node_of(simulation_, nodes_[0]))->state().settings().drains;
    for (const auto& [target, grace] : drained.grace_seconds) {
      if (!order({"COTERIE", "UNDRAIN", target})) return false;
    }
    const auto at_rest = [&] {
      const auto is_busy = [&](NodeId id) {
        const node::ControlGroup* node = node_of(simulation_, id);
        return node->drain_grace() || node::inspect(node)->raft().hands_over();
      };
      return leader() && std::ranges::none_of(nodes_, is_busy);
    };
    return run_until_(at_rest, moves_within) || fails("a node goes on draining after UNDRAIN");
  }

  bool drain_leader() {
    const NodeId drained = leader();
    const auto idle = visit(drained), blocked = visit(drained), administrator = visit(drained);
    const bool connected = call(*idle, {"EXISTS", "nothing"}) && call(*administrator, {"PING"});
    send(*blocked, {"BLPOP", "nobody-pushes", "0"});
    if (!order({"COTERIE", "DRAIN", std::to_string(drained.value), "GRACE", "1"})) return false;
    if (!run_until_([&] { return leader() && leader() != drained; }, moves_within))
      return fails(fmt::format("node {} is drained and goes on leading", drained));
    if (!run_until_([&] { return blocked->answer.has_value(); }, moves_within / 2))
      return fails(fmt::format("node {} is drained and keeps a blocked client", drained));
    if (!blocked->answer->value)
      return fails(fmt::format("node {} closes a connection before its reply", drained));
    if (run_until_([&] { return leader() == drained; }, stays_away_for))
      return fails(fmt::format("node {} is drained and leads again", drained));
    if (connected && call(*idle, {"PING"}, true))
      return fails(fmt::format("node {} is drained and keeps an idle client", drained));
    if (connected && !call(*administrator, {"PING"}, true))
      return fails(fmt::format("node {} is drained and closes an administrator", drained));
    return is_passed_over(drained);
  }

  // Its vote is needed, and with equal logs any other voter can win.
  bool is_passed_over(NodeId drained) {
    const NodeId former = leader();
    const auto is_level = [&](NodeId node) {
      return raft_of(simulation_, node)->last_index() == raft_of(simulation_, former)->last_index();
    };
    if (!former || !std::ranges::all_of(nodes_, is_level)) return true;
    simulation_.pause(former);
    const bool elected = run_until_([&] { return leader() && leader() != former; }, moves_within);
    const NodeId next = leader();
    simulation_.unpause(former);
    if (!elected)
      return fails(fmt::format("no leader is elected while node {} is drained", drained));
    return next != drained ||
           fails(fmt::format("node {} is drained and is elected first", drained));
  }

  // Its removal was begun and given up, so the control group does not give it a vote.
  bool is_vacated(NodeId node) {
    const state::ShardMap* map =
        state::shard_map(node::inspect(node_of(simulation_, node))->state().data());
    return map != nullptr && std::ranges::count(map->vacated, node) > 0;
  }

  // The others must go on without that zone. Changes of members can give it too many voters for that.
  bool prefer_a_zone() {
    const std::string zone =
        planned_zone(plan_, nodes_[nodes_.size() < 5 ? 2 : 1]);  // with two nodes, if it can
    std::set<NodeId> preferred;
    for (NodeId node : nodes_) {
      if (planned_zone(plan_, node) == zone) preferred.insert(node);
    }
    if (2 * preferred.size() >= nodes_.size()) return true;
    if (std::ranges::all_of(preferred, [&](NodeId node) { return is_vacated(node); })) return true;
    const auto leads_there = [&] { return preferred.contains(leader()); };
    if (!order({"CONFIG", "SET", "prefer-zone", zone})) return false;
    if (!run_until_(leads_there, moves_within))
      return fails(fmt::format("leadership does not move to the preferred {}", zone));
    // That is past the pause after an attempt.
    if (run_until_([&, first = leader()] { return leads_there() && leader() != first; },
                   seconds(6)))
      return fails(fmt::format("leadership moves within the preferred {}", zone));
    for (NodeId node : preferred) simulation_.pause(node);
    const bool elected = run_until_([&] { return leader() && !leads_there(); }, moves_within);
    run_until_([] { return false; }, seconds(1));
    for (NodeId node : preferred) simulation_.unpause(node);
    if (!elected) return fails(fmt::format("no leader is elected while {} is away", zone));
    if (run_until_(leads_there, stays_away_for))
      return fails(fmt::format("leadership moves to {}, which has only just come back", zone));
    return run_until_(leads_there, moves_within) ||
           fails(fmt::format("leadership does not return to the preferred {}", zone));
  }

  sim::Simulation& simulation_;
  const Plan& plan_;
  const AwaitCondition& run_until_;
  const std::vector<NodeId> nodes_;  // the voters
  std::optional<std::string> broken_;
};

}  // namespace

std::optional<std::string> end_maintenance(sim::Simulation& simulation, const Plan& plan,
                                           const std::vector<NodeId>& voters,
                                           const AwaitCondition& run_until) {
  if (!plan.zones) return std::nullopt;
  return Maintenance(simulation, plan, voters, run_until).end();
}

std::optional<std::string> check_maintenance(sim::Simulation& simulation, const Plan& plan,
                                             const std::vector<NodeId>& voters,
                                             const AwaitCondition& run_until) {
  if (!plan.zones || voters.size() < 3) return std::nullopt;
  return Maintenance(simulation, plan, voters, run_until).run();
}

}  // namespace coterie::trial
