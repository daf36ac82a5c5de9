// See long_work.h. The clients here send DEL and EXISTS for keys that nobody has set: that fills the
// log without changing the data.
#include "coterie/tools/trial/long_work.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::trial {

namespace {

constexpr std::string_view long_key = "the-entry-that-takes-long";
constexpr Duration long_work_quiet_time = seconds(4);  // for the last effects of faults to pass
constexpr Duration busy_limit = seconds(45);
constexpr Duration outlasts_session = seconds(40);
constexpr Duration failover_time = seconds(3);
constexpr Duration answer_time = seconds(120);
constexpr uint32_t first_client = 910;
constexpr uint64_t writers = 4;
constexpr uint64_t writes_in_bound = 32;  // so many fill the bound of the leader's log

}  // namespace

LongWorkChecks::LongWorkChecks(sim::Simulation& simulation, const Plan& plan)
    : simulation_(simulation), plan_(plan), random_(mix_seed(plan.seed, first_client)) {
  for (uint64_t i = 1; i <= plan.nodes; ++i) nodes_.push_back(NodeId(i));
}

node::NodeOptions LongWorkChecks::prepare(node::NodeOptions options) {
  if (plan_.knobs.catch_up_log_kib != 0)
    options.replica.catch_up_log_bytes = plan_.knobs.catch_up_log_kib << 10;
  if (plan_.knobs.long_work_ms == 0) return options;
  options.replica.busy_limit = busy_limit;
  options.replica.after_apply = [this, node = options.node](const Entry& entry) {
    after_apply(node, entry);
  };
  return options;
}

void LongWorkChecks::after_apply(NodeId node, const Entry& entry) {
  if (slow_entries_ && entry.index.value % 32 == 0 && simulation_.now() >= next_slow_at_[node]) {
    next_slow_at_[node] = simulation_.now() + slow_entry_max * 3;
    Random random(mix_seed(mix_seed(plan_.seed, node.value), entry.index.value));
    simulation_.node(node).work({random.between(slow_entry_max.ns / 10, slow_entry_max.ns)});
  }
  if (long_entry_takes_.contains(node) && entry.bytes.view().find(long_key) != std::string::npos)
    simulation_.node(node).work(long_entry_takes_.extract(node).mapped());
}

std::optional<std::string> LongWorkChecks::check(RunUntil run_until) {
  run_until_ = std::move(run_until);
  const bool can_fail_over = nodes_.size() >= 3;
  bool held = true;
  if (plan_.knobs.catch_up_log_kib != 0 && can_fail_over) held = settle() && check_catch_up();
  if (held && plan_.knobs.long_work_ms != 0) {
    held = settle() && check_busy();
    const bool endless = random_.chance(0.3);
    if (held && can_fail_over) {
      check_stuck(endless ? sim::SimNode::Work::computing : sim::SimNode::Work::blocked,
                  endless ? busy_limit + failover_time : failover_time);
    }
  }
  return broken_;
}

// Afterwards there is a leader, and every node has a session.
bool LongWorkChecks::settle() {
  if (!run_for(long_work_quiet_time)) return false;
  for (const NodeId node : nodes_) ask(new_client(node), {"DEL", "nothing"}, [] {});
  return stop_asking() && (leader() || broken("a cluster without faults has no leader"));
}

bool LongWorkChecks::check_busy() {
  const Term term = replica(leader()).raft().term();
  const int64_t usual_ms = static_cast<int64_t>(plan_.knobs.long_work_ms);
  std::map<NodeId, SessionId> sessions;
  for (const NodeId node : nodes_) {
    sessions[node] = replica(node).session().id();
    long_entry_takes_[node] = node != leader() && random_.chance(0.15)
                                  ? outlasts_session
                                  : milliseconds(random_.between(usual_ms / 4, usual_ms * 2));
    keep_asking(node, {"DEL", "nothing"}, milliseconds(300));
    keep_asking(node, {"EXISTS", "nothing"}, milliseconds(300));
  }
  ask(new_client(nodes_[random_.below(nodes_.size())]), {"DEL", std::string(long_key)}, [] {});
  const auto over = [&] {
    return broken_ || (long_entry_takes_.empty() && std::ranges::none_of(nodes_, [&](NodeId node) {
                         return simulation_.node(node).is_working();
                       }));
  };
  if (!run_until_(over, answer_time)) return broken("a long entry is not applied by all nodes");
  if (!run_for(seconds(1)) || !stop_asking()) return false;
  for (const NodeId node : nodes_) {
    if (replica(node).raft().term() != term || !replica(node).raft().leader())
      return broken(fmt::format("node {} lost its leader while a long entry was applied", node));
    if (replica(node).session().id() != sessions[node])
      return broken(fmt::format("node {} lost its session while a long entry was applied", node));
  }
  return true;
}

bool LongWorkChecks::check_stuck(sim::SimNode::Work kind, Duration replaced_within) {
  const NodeId stuck = leader();
  if (!stuck) return broken("a cluster without faults has no leader");
  simulation_.poke(stuck, [this, stuck, kind, replaced_within] {
    simulation_.node(stuck).work(replaced_within + seconds(1), kind);
  });
  return run_until_([&] { return leader() && leader() != stuck; }, replaced_within) ||
         broken(fmt::format("node {} is stuck and still leads after {} ms", stuck,
                            replaced_within.ms()));
}

bool LongWorkChecks::check_catch_up() {
  const NodeId from = leader();
  const NodeId behind(from.value % nodes_.size() + 1);
  const uint64_t bound_bytes = log_bound_bytes();
  simulation_.crash(behind, {.kind = sim::CrashKind::process});
  if (!write_under_load(bound_bytes * 2, answer_time, "while a follower is down")) return false;

  sim::Link& link = simulation_.link(from, behind);
  const sim::LinkOptions usual = link.options();
  sim::LinkOptions narrow = usual;
  narrow.bytes_per_second = std::max<uint64_t>(bound_bytes * 8, 256u << 10);
  link.set_options(narrow);
  simulation_.start(behind);
  const auto& progress = replica(from).raft().progress();
  const auto is_fed_by_log = [&] {
    const auto peer = progress.find(behind);
    return peer != progress.end() && !peer->second.snapshotting && !peer->second.probing &&
           peer->second.match.next() >= replica(from).raft().first_stored();
  };
  if (!run_until_([&] { return link.connected(); }, answer_time))
    return broken("a follower that has returned is not connected to");
  // The first snapshot may be replaced by one that was being made already.
  for (int round = 0; round < 4 && !is_fed_by_log(); ++round) {
    if (!write_under_load(bound_bytes * 4, answer_time, "while a follower catches up"))
      return false;
  }
  const auto lag_bytes = [&] {
    const auto peer = progress.find(behind);
    const Index has = peer == progress.end() ? Index() : peer->second.match;
    return replica(from).log().places().bytes_between(has.next(), Index(UINT64_MAX));
  };
  const uint64_t lag_before = lag_bytes();
  for (int round = 0; round < 4; ++round) {
    if (!is_fed_by_log())
      return broken(fmt::format("node {} does not catch up while clients write", behind));
    if (!write_under_load(bound_bytes, answer_time, "while a follower catches up")) return false;
  }
  if (lag_bytes() > lag_before + bound_bytes * 3 / 2)
    return broken(fmt::format("node {} falls ever further behind while clients write", behind));
  link.set_options(usual);

  simulation_.stall_disk(behind);
  const Duration patience = node::CatchUp::usual_patience * node::CatchUp::patience_factor_max;
  if (!write_under_load(bound_bytes * 2, patience + failover_time, "while a follower's disk hangs"))
    return false;
  simulation_.resume_disk(behind);
  return true;
}

// Writes so much through the leader as fast as it answers, and watches the leader's memory.
bool LongWorkChecks::write_under_load(uint64_t bytes, Duration within,
                                      const std::string& situation) {
  const NodeId node = leader();
  if (!node) return broken("the leader is lost " + situation);
  const raft::Raft& raft = replica(node).raft();
  const uint64_t bound_bytes = log_bound_bytes();
  const uint64_t memory_bytes = node_of(simulation_, node)->options().replica.memory_log_bytes;
  const uint64_t write_bytes = bound_bytes / writes_in_bound;
  const uint64_t wanted = answered_ + bytes / write_bytes;
  for (uint64_t i = 0; i < writers; ++i)
    keep_asking(node, {"DEL", std::string(write_bytes, 'w')}, {});
  const auto over = [&] {
    uint64_t held_bytes = 0;
    for (Index at = raft.first_index(); at < raft.durable_index(); at = at.next())
      held_bytes += raft.entry_at(at)->bytes.size();
    if (held_bytes > memory_bytes) {
      broken(fmt::format("the leader keeps {} bytes of durable log in memory {}; its bound is {}",
                         held_bytes, situation, memory_bytes));
    }
    return broken_ || answered_ >= wanted;
  };
  if (!run_until_(over, within)) return broken("writers make no progress " + situation);
  return stop_asking();
}

void LongWorkChecks::keep_asking(NodeId node, std::vector<std::string> words, Duration pause) {
  struct Asker {
    LongWorkChecks* checks;
    SimClient* client;
    std::vector<std::string> words;
    Duration pause;
    uint64_t round;

    void operator()() const {
      if (round != checks->round_) return;
      checks->ask(*client, words,
                  [next = *this] { next.checks->simulation_.after(next.pause, next); });
    }
  };
  Asker{this, &new_client(node), std::move(words), pause, round_}();
}

bool LongWorkChecks::stop_asking() {
  ++round_;
  if (!run_until_([&] { return broken_ || under_way_ == 0; }, answer_time))
    return broken("a client of a cluster without faults is not answered");
  return !broken_;
}

void LongWorkChecks::ask(SimClient& client, std::vector<std::string> words,
                         std::function<void()> then) {
  const workload::Step step{.words = std::move(words), .patience = answer_time * 2};
  ++under_way_;
  client.command(step, [this, &client, then = std::move(then)](const workload::Answer& answer) {
    --under_way_;
    ++answered_;
    if (answer.value && !answer.value->is_error()) return then();
    broken(fmt::format("node {} is busy or waits for a node that is, and its client gets: {}",
                       client.asked(), answer.value ? answer.value->text : "no answer"));
  });
}

SimClient& LongWorkChecks::new_client(NodeId node) {
  const auto number = first_client + static_cast<uint32_t>(clients_.size());
  clients_.push_back(
      std::make_unique<SimClient>(simulation_, number, std::vector{node}, random_.next()));
  return *clients_.back();
}

const node::Replica& LongWorkChecks::replica(NodeId node) const {
  return *node::inspect(node_of(simulation_, node));
}

NodeId LongWorkChecks::leader() const {
  NodeId found;
  Term newest;
  for (const NodeId node : nodes_) {
    const raft::Raft* raft = raft_of(simulation_, node);
    if (raft == nullptr || !raft->committed_in_term() || raft->term() < newest) continue;
    found = node;
    newest = raft->term();
  }
  return found;
}

uint64_t LongWorkChecks::log_bound_bytes() const {
  const uint64_t data_bytes = replica(leader()).state().memory_bytes();
  return std::max({plan_.knobs.catch_up_log_kib << 10, plan_.knobs.snapshot_log_kib << 10,
                   data_bytes / node::CatchUp::data_per_log_byte});
}

bool LongWorkChecks::run_for(Duration time) {
  const Instant end = simulation_.now() + time;
  return run_until_([&] { return simulation_.now() >= end; }, time + seconds(1));
}

bool LongWorkChecks::broken(std::string reason) {
  if (!broken_) broken_ = std::move(reason);
  return false;
}

}  // namespace coterie::trial
