// See drills.h.
#include "coterie/tools/trial/operations/drills.h"

#include <algorithm>
#include <deque>
#include <map>

#include <fmt/format.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/group_files.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/tools/trial/cluster/recover_group.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::trial {

namespace {

constexpr Duration drill_patience = seconds(40);

class Drills {
 public:
  Drills(sim::Simulation& simulation, const Plan& plan, const GroupReplicas& groups,
         const std::function<void()>& narrate)
      : simulation_(simulation), plan_(plan), groups_(groups), narrate_(narrate) {
    for (const NodeId node : nodes_)
      clients_.try_emplace(node, simulation, 1'200, std::vector{node}, plan.seed);
  }

  std::optional<std::string> run() {
    insist(nodes_[0], {"CONFIG", "SET", "maxmemory", "0"});
    for (int i = 0; i < 12; ++i) write_key(nodes_[0]);
    for (const std::string& type :
         {std::string(".snap"), any_of(Words{".log", "state", "identity"})}) {
      if (plan_.self_repair && !broken_) damage_files(type);
    }
    if (plan_.self_repair && !broken_) break_a_link();
    if (plan_.absence && !broken_) cut_off_for_long();
    if (plan_.recovery && !broken_) lose_a_majority();
    if (corrects_clocks(plan_) && !broken_) correct_the_clocks();
    return broken_;
  }

 private:
  using Words = std::vector<std::string>;

  void fails(const std::string& reason) {
    if (!broken_)
      broken_ = fmt::format("{}, {}{}", situation_, reason, standing(simulation_, nodes_));
  }

  // As the server does, a node starts again when it has stopped to give a replica up.
  void pass(Duration time) {
    simulation_.run_for(time);
    narrate_();
    for (const NodeId node : nodes_) {
      const auto reason = simulation_.stop_reason(node);
      if (!reason) continue;
      if (reason->find("given up") == reason->npos)
        return fails(fmt::format("node {} stops: {}", node, *reason));
      simulation_.start(node);
    }
  }

  void await(const std::function<std::optional<std::string>()>& missing) {
    for (const Instant end = simulation_.now() + drill_patience; !broken_; pass(milliseconds(25))) {
      const auto reason = missing();
      if (!reason) return;
      if (simulation_.now() > end) fails(*reason);
    }
  }

  resp::Value insist(NodeId node, const Words& words) {
    const auto reply = std::make_shared<std::optional<resp::Value>>();
    SimClient& client = clients_.at(node);
    await([&]() -> std::optional<std::string> {
      if (*reply && !(*reply)->is_error()) return {};
      if (!client.busy())
        client.command({{}, {}, words, seconds(12)},
                       [reply](const workload::Answer& answer) { *reply = answer.value; });
      return fmt::format("{} at node {} gets: {}", words[0], node,
                         *reply ? (*reply)->text : "no answer");
    });
    return reply->value_or(resp::Value());
  }

  void write_key(NodeId node) {
    const std::string key = fmt::format("drill{}", tokens_.size());
    tokens_[key] = insist(node, {"SET", key, key, "TOKEN"}).integer;
  }

  void expect_service() {
    for (const NodeId node : nodes_) {
      Words read{"MGET"};
      for (const auto& [key, token] : tokens_) read.push_back(key);
      if (!std::ranges::equal(insist(node, read).elements, std::span(read).subspan(1), {},
                              &resp::Value::text))
        return fails(fmt::format("node {} lacks a key", node));
    }
    size_t turn = 0;
    for (auto& [key, token] : tokens_) {
      const int64_t next =
          insist(nodes_[turn++ % nodes_.size()], {"SET", key, key, "TOKEN"}).integer;
      if (std::exchange(token, next) >= next)
        return fails(fmt::format("the token of {} does not rise", key));
    }
  }

  void await_rest() {
    await([&]() -> std::optional<std::string> {
      for (const NodeId node : nodes_) {
        const raft::Raft* raft = raft_of(simulation_, node);
        if (raft == nullptr || !is_full_member(*raft, nodes_.size()))
          return fmt::format("node {} is no full member", node);
      }
      if (plan_.shards == 0) return {};
      const auto reason = groups_.unsettled();
      return reason ? reason : groups_.wrong_at_rest();
    });
  }

  void damage_files(const std::string& type) {
    const NodeId node = any_of(nodes_);
    insist(node, {"SAVE"});
    if (type != ".snap") write_key(node);  // the next SAVE would replace the snapshot anyway
    sim::SimDisk& disk = simulation_.disk(node);
    situation_ = fmt::format("after damage to the files *{} of node {}", type, node);
    for (const std::string& name : disk.names()) {
      const uint64_t size = name.ends_with(type) ? disk.content(name).size() : 0;
      if (size < 64) continue;
      disk.flip_bit(name, size / 2 + 20, 0);
      if (type != ".snap") disk.flip_bit(name, 20, 0);  // a header, or the first of two copies
    }
    if (random_.chance(0.5)) pass(seconds(1));  // the check in the background comes first
    insist(node, {"SAVE"});
    const size_t whole = whole_replicas(node);
    simulation_.crash(node);
    simulation_.start(node);
    if (whole_replicas(node) < whole)
      return fails("it answers SAVE, and cannot start from its files");
    expect_service();
    await_rest();
  }

  size_t whole_replicas(NodeId node) const {
    const ServedNode* served = served_at(simulation_, node);
    if (served == nullptr) return 0;
    return static_cast<size_t>(std::ranges::count_if(served->groups(), [&](GroupId group) {
      return !node::inspect(served->group(group))->raft().hard_state().damaged;
    }));
  }

  void break_a_link() {
    const NodeId leader = groups_.some_leader(plan_.seed).value_or(nodes_[0]),
                 other(1 + leader.value % nodes_.size());
    situation_ = fmt::format("with a broken link between nodes {} and {}", leader, other);
    const uint64_t ways = 1 + random_.below(3);
    if (ways != 1) simulation_.block(leader, other);
    if (ways != 2) simulation_.block(other, leader);
    expect_service();
    simulation_.heal();
    pass(seconds(1));
    await_rest();
  }

  // The restart makes the old session as young as the next, so that both use the same numbers.
  void cut_off_for_long() {
    const NodeId node = any_of(nodes_);
    situation_ = fmt::format("after node {} was cut off for 40 s", node);
    simulation_.crash(node);
    simulation_.start(node);
    write_key(node);
    for (int i = 0; i < 8; ++i) send(node, {"BLPOP", "drill-queue", "0"});
    pass(milliseconds(200));
    simulation_.partition({node});
    pass(seconds(40));
    simulation_.heal();
    write_key(node);
    insist(node, {"RPUSH", "drill-queue", "1", "2", "3", "4", "5", "6", "7", "8"});
    await_rest();
    for (int i = 0; i < 20; ++i) send(node, {"INCR", "drill-counter"});
    await(
        [&] { return unanswered_ == 0 ? std::nullopt : std::optional("a client gets no answer"); });
    expect_service();
  }

  // On a new connection. Only a waiter may get an error.
  void send(NodeId node, const Words& words) {
    ++unanswered_;
    further_clients_.emplace_back(simulation_, 1'201, std::vector{node}, plan_.seed)
        .command({{}, {}, words, seconds(3'600)}, [this, words](const workload::Answer& answer) {
          --unanswered_;
          if (answer.value && answer.value->is_error() && words[0] != "BLPOP")
            fails(words[0] + " gets: " + answer.value->text);
        });
  }

  void move_a_key_from(GroupId group) {
    const std::vector<GroupId> owners = state::slot_owners(*groups_.map());
    for (const auto& [key, token] : tokens_) {
      const uint16_t slot = state::key_slot(key);
      const auto target =
          std::ranges::find_if(owners, [&](GroupId one) { return one != owners[slot]; });
      if (target == owners.end() || (owners[slot] != group && group != state::control_group))
        continue;
      insist(nodes_[0], {"COTERIE", "SHARD", "MOVE", fmt::format("{0}-{0}", slot),
                         std::to_string(target->value)});
      return await_rest();
    }
  }

  void lose_a_majority() {
    pass(milliseconds(200));  // all replicas get the keys
    const GroupId group =
        plan_.shards > 0 ? any_of(groups_.map()->groups).id : state::control_group;
    const NodeId survivor =
        any_of(group == state::control_group ? nodes_ : groups_.map()->find(group)->nodes);
    situation_ = fmt::format("after the recovery of group {} from node {}", group, survivor);
    const auto is_of_group = [&](const std::string& name) {
      const auto parsed = shard::parse_file_of_group(name);
      return (parsed ? parsed->first : state::control_group) == group;
    };
    const Index skipped =
        plan_.shards == 0 ? raft_of(simulation_, survivor)->last_index().next() : Index();
    insist(survivor, {"SET", "drill-skipped", "x"});
    sim::SimDisk copy(1);
    copy.copy_files(simulation_.disk(survivor));
    empty_journal(copy);
    expect_service();  // the survivor will not know these tokens
    if (plan_.shards > 0) move_a_key_from(group);
    if (broken_) return;

    const node::NodeOptions options = node_of(simulation_, survivor)->options();
    const WallTime time = node_of(simulation_, survivor)->now().wall;
    if (const auto done = recover_group(copy, group, options, time, skipped); !done)
      return fails("the tool fails: " + done.error().message);
    for (const NodeId node : nodes_) {
      simulation_.crash(node, {.kind = sim::CrashKind::process});
      sim::SimDisk& disk = simulation_.disk(node);
      if (node == survivor) {
        sim::SimDisk own(1);
        own.copy_files(disk);
        empty_journal(own);
        own.copy_files(copy, is_of_group);
        disk.copy_files(own);
      } else if (plan_.shards == 0) {
        disk.wipe();
      } else {  // as `coterie recover --give-up` does
        disk.copy_files(sim::SimDisk(1), [&](const std::string& name) {
          return is_of_group(name) && name.ends_with("state");
        });
      }
    }
    for (const NodeId node : nodes_) simulation_.start(node);
    await_rest();
    expect_service();
  }

  int64_t wall_ms(NodeId node) const { return simulation_.node(node).now().wall.ms; }

  // On a new connection, for two keys that may be in different groups. It may be refused.
  void send_deadline(NodeId node, Duration span) {
    const std::string key = fmt::format("drill-session{}", further_clients_.size());
    Words words{"SET", key, "x"};
    if (random_.chance(0.5)) words = {"MSETEX", "2", key, "x", key + "b", "x"};
    words.insert(words.end(), {"PXAT", std::to_string(wall_ms(node) + span.ms())});
    const Instant end = simulation_.now() + span;
    further_clients_.emplace_back(simulation_, 1'201, std::vector{node}, plan_.seed)
        .command({{}, {}, words, seconds(12)}, [this, key, end](const workload::Answer& answer) {
          if (answer.value && !answer.value->is_error()) ends_[key] = end;
        });
  }

  void correct_the_clocks() {
    const Duration error = any_of(std::vector{seconds(120), seconds(3'600), seconds(86'400)});
    const Duration slack =
        milliseconds(3'000 + 2 * static_cast<int64_t>(plan_.knobs.wall_offset_ms));
    situation_ = fmt::format("after the clocks were {} s ahead", error.ms() / 1'000);
    for (const NodeId node : nodes_) simulation_.step_wall_clock(node, error);
    pass(seconds(3));
    ends_["drill-lease"] = simulation_.now() + seconds(100);
    insist(nodes_[0], {"SET", "drill-lease", "x", "EX", "100"});
    pass(milliseconds(random_.between(0, 1'000)));
    // A leader's clock may stay wrong, if the others have a majority in each group.
    const auto is_small = [](const auto& group) { return group.nodes.size() < 3; };
    std::vector<NodeId> corrected = nodes_;
    if ((plan_.shards == 0 || std::ranges::none_of(groups_.map()->groups, is_small)) &&
        random_.chance(0.5))
      std::erase(corrected, groups_.some_leader(plan_.seed).value_or(nodes_[0]));
    for (const NodeId node : corrected) simulation_.step_wall_clock(node, Duration() - error);
    for (int64_t round = 0; round < 30; pass(milliseconds(20 * round++)))
      send_deadline(any_of(corrected), error * (1 + 2 * random_.between(0, 2)) / 2);
    await([&]() -> std::optional<std::string> {
      // No request may be needed for it, so all groups are looked at before any is read.
      for (const NodeId node : nodes_) {
        for (const GroupId group : groups_.held_by(node)) {
          const node::Replica* replica = groups_.replica(node, group);
          if (replica != nullptr && !replica->raft().is_witness() &&
              replica->state().now_ms() >= wall_ms(corrected[0]) + slack.ms())
            return fmt::format("log time stays ahead in group {} at node {}", group, node);
        }
      }
      return std::nullopt;
    });
    for (const auto& [key, end] : std::map(ends_)) {
      const Duration left = milliseconds(insist(any_of(nodes_), {"PTTL", key}).integer);
      if (simulation_.now() + left + slack < end)
        fails(fmt::format("{} expires too early: its PTTL is {} instead of {}", key, left.ms(),
                          (end - simulation_.now()).ms()));
      if (key == "drill-lease" && left > seconds(200))
        fails("a lease takes more than twice its time");
    }
    expect_service();
  }

  template <class Element>
  Element any_of(const std::vector<Element>& all) {
    return all[random_.below(all.size())];
  }

  sim::Simulation& simulation_;
  const Plan& plan_;
  const GroupReplicas& groups_;
  const std::function<void()>& narrate_;
  const std::vector<NodeId> nodes_ = simulation_.nodes();
  Random random_{mix_seed(plan_.seed, 4'820)};
  std::map<NodeId, SimClient> clients_;
  std::deque<SimClient> further_clients_;
  int unanswered_ = 0;                     // of these
  std::map<std::string, int64_t> tokens_;  // the last of each key
  std::map<std::string, Instant> ends_;    // until when keys must last
  std::string situation_ = "before the drills";
  std::optional<std::string> broken_;
};

}  // namespace

std::optional<std::string> run_drills(sim::Simulation& simulation, const Plan& plan,
                                      const GroupReplicas& groups,
                                      const std::function<void()>& narrate) {
  simulation.on_frame({});
  for (const NodeId node : simulation.nodes()) simulation.disk(node).on_effect({});
  return Drills(simulation, plan, groups, narrate).run();
}

}  // namespace coterie::trial
