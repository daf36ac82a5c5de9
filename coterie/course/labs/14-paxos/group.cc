// See group.h. A driver says what differs between the protocols: how a node starts, what it stores,
// and what things are called.
#include "coterie/course/labs/14-paxos/group.h"

#include <map>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/course/algorithms/paxos/multi_paxos.h"
#include "coterie/course/algorithms/raft_member/group_member.h"
#include "coterie/course/algorithms/viewstamped/replica.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/trial/frame_summary.h"

namespace coterie::labs::consensus {

namespace {

using Role = picture::Standing::Role;

struct Standing {
  Role role = Role::other;
  uint64_t term = 0;  // from 1
  bool operator==(const Standing&) const = default;
};

struct PaxosDriver {
  using Machine = paxos::MultiPaxos;
  using Disk = paxos::AcceptorLog;
  static constexpr const char* lane = "Paxos";

  static Machine start(const Given& given, NodeId node, uint64_t seed, const Disk& disk, Now now) {
    return {{node, given.nodes, seed, given.heartbeat(), given.timeout}, disk, now};
  }
  static size_t store(const Machine::Effects& out, Disk& disk) {
    for (const Disk& write : out.writes) disk.apply(write);
    return out.writes.size();
  }
  static Machine::Input command(uint64_t number) { return paxos::Propose{std::to_string(number)}; }
  static std::string_view text(const paxos::Committed& committed) { return committed.value; }
  static Standing standing(const Machine& machine) {
    constexpr Role roles[] = {Role::follower, Role::candidate, Role::leader};
    return {roles[static_cast<size_t>(machine.role())], machine.ballot().round};
  }
  static bool is_heartbeat(const Machine::Message& message) {
    return message.kind == Machine::Message::Kind::heartbeat;
  }
  static std::string kind(const Machine::Message& message) { return kind_name(message.kind); }
};

struct ViewstampedDriver {
  using Machine = viewstamped::Replica;
  using Disk = viewstamped::Restart;
  static constexpr const char* lane = "VR";

  static Machine start(const Given& given, NodeId node, uint64_t, Disk& disk, Now now) {
    const auto restart = disk.nonce++ == 0 ? std::nullopt : std::optional(disk);
    return {{node, given.nodes, given.heartbeat(), given.timeout}, restart, now};
  }
  static size_t store(const Machine::Effects& out, Disk& disk) {
    disk.view = out.store_view.value_or(disk.view);
    return out.store_view ? 1 : 0;
  }
  static Machine::Input command(uint64_t number) {
    return viewstamped::Request{number, 1, std::to_string(number)};
  }
  static std::string_view text(const viewstamped::Committed& committed) {
    return committed.request.operation;
  }
  static Standing standing(const Machine& machine) {
    constexpr Role roles[] = {Role::follower, Role::candidate, Role::other};
    return {machine.leads() ? Role::leader : roles[static_cast<size_t>(machine.status())],
            machine.view() + 1};
  }
  static bool is_heartbeat(const Machine::Message& message) {
    return message.kind == Machine::Message::Kind::commit;
  }
  static std::string kind(const Machine::Message& message) { return kind_name(message.kind); }
};

struct RaftDriver {
  using Machine = raft::GroupMember;
  using Disk = raft::MemberDisk;
  static constexpr const char* lane = "Raft";

  static Machine start(const Given& given, NodeId node, uint64_t seed, const Disk& disk, Now now) {
    raft::Options options;
    options.node = node;
    options.seed = seed;
    options.heartbeat_interval = given.heartbeat();
    options.election_timeout_min = given.timeout;
    options.election_timeout_max = given.timeout * 2;
    options.commit_notice_delay = seconds(3600);  // the next message tells, as in the other two
    return {options, lab::node_ids(given.nodes), disk, now};
  }
  static size_t store(const Machine::Effects& out, Disk& disk) {
    disk.store(out.writes);
    return out.writes.size();
  }
  static Machine::Input command(uint64_t number) {
    return Machine::Command{Payload::copy_of(std::to_string(number))};
  }
  static std::string_view text(const Payload& committed) { return committed.view(); }
  static Standing standing(const Machine& node) {
    constexpr Role roles[] = {Role::follower, Role::candidate, Role::candidate, Role::leader};
    return {roles[static_cast<size_t>(node.machine().role())], node.machine().term().value};
  }
  static bool is_heartbeat(const Machine::Message& message) {
    return std::holds_alternative<raft::Heartbeat>(message.body) ||
           std::holds_alternative<raft::HeartbeatReply>(message.body);
  }
  static std::string kind(const Machine::Message& message) {
    return trial::summarize_message(message).kind;
  }
};

template <class Driver>
class GroupOf final : public Group {
  using Machine = typename Driver::Machine;

 public:
  GroupOf(const Given& given, uint64_t seed)
      : given_(given), simulator_({seed, {sim::Delay::constant(given.delay)}}) {
    simulator_.on_effects([this](NodeId node, const auto& out) { observe(node, out); });
    lab::add_nodes(simulator_, given.nodes, [this, seed](NodeId node, Now now) {
      const uint64_t stream = given_.same_seed ? 0 : ++starts_;
      return Driver::start(given_, node, mix_seed(seed, stream), disks_[node], now);
    });
    run_phase_one(NodeId(1));
    simulator_.run_to(Instant() + given.timeout / 2);
  }

  Instant now() const override { return simulator_.now(); }
  bool run_until(const std::function<bool()>& condition, Duration at_most) override {
    return simulator_.run_until(condition, at_most);
  }
  void submit() override {
    const NodeId node = leader();
    if (!node) return;
    if (given_.prepares_each) run_phase_one(node);
    simulator_.input(node, Driver::command(++submitted_));
  }
  void crash(NodeId node) override { simulator_.crash(node), standings_.erase(node); }
  void restart(NodeId node) override {
    if (given_.forgets) disks_.erase(node);
    executed_.erase(node);
    simulator_.restart(node);
  }
  void cut_off(const std::set<NodeId>& side) override {
    simulator_.heal();
    simulator_.partition(side);
  }
  NodeId find(Role role) const override {
    NodeId found;
    uint64_t term = 0;
    for (const auto& [node, standing] : standings_)
      if (standing.role == role && standing.term >= term) {
        found = node;
        term = standing.term;
      }
    return found;
  }
  const Counts& counts() const override { return counts_; }

  void record(picture::RunRecorder& recorder, size_t lanes_before) override {
    recorder_ = &recorder;
    lanes_before_ = lanes_before;
    for (const auto& [node, standing] : standings_) {
      recorder.name(node + lanes_before, fmt::format("{} {}", Driver::lane, node));
      draw(node, standing);
    }
    simulator_.on_event([this](sim::TraceEvent event, const typename Machine::Message* message) {
      event.node = event.node + lanes_before_;
      if (message == nullptr) return recorder_->observe(event);
      if (event.kind == sim::TraceKind::sent && !simulator_.running(event.peer)) return;
      event.peer = event.peer + lanes_before_;
      event.number += lanes_before_ * 1'000'000;  // apart from those of the other groups
      const bool routine = Driver::is_heartbeat(*message);
      const picture::MessageName name{routine ? "heartbeat" : Driver::kind(*message), {}, routine};
      recorder_->observe(event, &name);
    });
  }

 private:
  void run_phase_one([[maybe_unused]] NodeId node) {
    if constexpr (std::is_same_v<Driver, PaxosDriver>) {
      simulator_.input(node, paxos::StandForElection{});
      simulator_.run_for(given_.delay * 2);
    }
  }
  void observe(NodeId node, const typename Machine::Effects& out) {
    counts_.disk_writes += Driver::store(out, disks_[node]);
    for (const auto& sent : out.messages)
      counts_.messages += Driver::is_heartbeat(sent.message) ? 0 : 1;
    for (const auto& committed : out.committed) {
      const std::string_view text = Driver::text(committed);
      if (text.empty()) continue;  // a no-op
      const size_t position = executed_[node]++;
      if (position == log_.size()) log_.emplace_back(text);
      if (log_[position] != text) overwritten_.insert(position);
    }
    counts_.commands = log_.size();
    counts_.overwritten = overwritten_.size();
    const Standing standing = Driver::standing(simulator_.machine(node));
    if (std::exchange(standings_[node], standing) != standing) draw(node, standing);
  }
  void draw(NodeId node, Standing standing) {
    if (recorder_ == nullptr) return;
    // As a follower the diagram would name its leader, by the number of a lane.
    const bool follows = standing.role == Role::follower;
    recorder_->stands(now(), node + lanes_before_, follows ? Role::other : standing.role,
                      follows ? "follows" : "", standing.term);
  }

  Given given_;
  sim::MessageSimulator<Machine> simulator_;
  std::map<NodeId, typename Driver::Disk> disks_;
  std::map<NodeId, Standing> standings_;
  std::map<NodeId, size_t> executed_;  // commands, since its start
  std::vector<std::string> log_;       // what was committed first
  std::set<size_t> overwritten_;
  Counts counts_;
  uint64_t starts_ = 0, submitted_ = 0;
  picture::RunRecorder* recorder_ = nullptr;
  uint64_t lanes_before_ = 0;
};

}  // namespace

std::string name_of(Protocol protocol) {
  static constexpr const char* names[] = {"Multi-Paxos", "VR", "Raft"};
  return names[static_cast<size_t>(protocol)];
}

std::unique_ptr<Group> Group::make(Protocol protocol, const Given& given, uint64_t seed) {
  if (protocol == Protocol::multi_paxos) return std::make_unique<GroupOf<PaxosDriver>>(given, seed);
  if (protocol == Protocol::raft) return std::make_unique<GroupOf<RaftDriver>>(given, seed);
  return std::make_unique<GroupOf<ViewstampedDriver>>(given, seed);
}

}  // namespace coterie::labs::consensus
