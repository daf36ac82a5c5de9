// What the operator does. See member_operator.h; its checks are in member_operator_checks.cc.
#include "coterie/tools/trial/member_operator.h"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/fault_injector.h"

namespace coterie::trial {

namespace {
constexpr uint32_t operating_client = 940;
constexpr int change_attempts_max = 6;
constexpr Duration change_patience = seconds(12);  // above a node's own
constexpr Duration between_change_attempts = milliseconds(150);
}  // namespace

MemberOperator::MemberOperator(sim::Simulation& simulation, const Plan& plan,
                               PeerAddresses& addresses)
    : simulation_(simulation), plan_(plan), addresses_(addresses) {
  for (uint64_t node = 1; node <= plan.founders(); ++node) known_to_clients_.insert(NodeId(node));
}

// Nobody edits --cluster when other nodes come, go or move.
node::NodeOptions MemberOperator::prepare(node::NodeOptions options) const {
  if (!plan_.changes_members()) return options;
  const NodeId self = options.node;
  // A lone founder whose disk is lost would found a second cluster.
  options.joins = self.value > plan_.founders() || emptied_.contains(self) ||
                  (plan_.founders() == 1 && roster_.version != 0);
  std::erase_if(options.named, [&](const auto& one) {
    return options.joins || one.first.value > plan_.founders();
  });
  options.named[self] = options.peer_address = addresses_.of(self);
  return options;
}

void MemberOperator::start(const FaultInjector& faults,
                           std::function<void(const std::vector<NodeId>&)> serving) {
  if (!plan_.changes_members()) return;
  faults_ = &faults;
  serving_ = std::move(serving);
  for (const PlannedChange& change : plan_.changes)
    simulation_.after(change.at, [this, change] { carry_out(change); });
}

void MemberOperator::finish() {
  finished_ = true;
  serving_ = nullptr;
}

// Of the highest term; 0: none.
NodeId MemberOperator::leader() const {
  for (NodeId node : simulation_.nodes()) {
    const raft::Raft* raft = raft_of(simulation_, node);
    if (raft != nullptr && raft->role() == raft::Role::leader && raft->term() == newest_term_)
      return node;
  }
  return {};
}

void MemberOperator::carry_out(PlannedChange change) {
  if (finished_) return;
  const NodeId node = change.node;
  switch (change.kind) {
    case Kind::start:
      if (explains_stop(node)) simulation_.start(node);
      return;
    case Kind::move:
      return move({{node, fmt::format("moved-{}:7579", ++moves_)}});
    case Kind::swap:
      return move({{node, addresses_.of(change.peer)}, {change.peer, addresses_.of(node)}});
    case Kind::remove_leader:
      change = {change.at, Kind::remove, leader()};
      if (!change.node) return;
      break;
    case Kind::add:
    case Kind::add_read_replica:
    case Kind::join:
      if (holds_removed_data(node)) give_empty_disk(node);
      if (change.kind == Kind::join) tell_of_members(node);
      break;
    case Kind::add_old_data:
      if (explains_stop(node)) simulation_.start(node);
      break;
    case Kind::remove:
    case Kind::promote:
      break;
  }
  const auto number = static_cast<uint32_t>(operating_client + requests_.size() % 50);
  const uint64_t seed = mix_seed(mix_seed(plan_.seed, 85), change.node.value);
  requests_.push_back({change, SimClient(simulation_, number, members(), seed)});
  last_request_[change.node] = &requests_.back();
  send(requests_.back());
}

void MemberOperator::send(Request& request) {
  const PlannedChange& change = request.change;
  if (finished_ || last_request_[change.node] != &request) return;
  const std::string node = std::to_string(change.node.value);
  workload::Step step;
  step.patience = change_patience;
  if (change.kind == Kind::remove) {
    // A leader takes a moment to notice a lost disk. A majority that is lost meanwhile stays lost.
    if (faults_->has_damaged_other_than(change.node)) return;
    step.words = {"COTERIE", "MEMBER", "REMOVE", node};
    invariants_.asked(raft::MembershipChange::Kind::remove, change.node);
  } else if (change.kind == Kind::promote) {
    step.words = {"COTERIE", "MEMBER", "PROMOTE", node};
    invariants_.asked(raft::MembershipChange::Kind::promote, change.node);
  } else {
    step.words = {"COTERIE", "MEMBER", "ADD", node, addresses_.of(change.node)};
    if (change.kind == Kind::add_read_replica) step.words.emplace_back("READREPLICA");
  }
  ++request.attempts;
  request.open = true;
  request.came_true = is_as_asked(change);
  const std::vector<NodeId> nodes = members();
  request.client.move_to(nodes);
  // Each attempt goes to another member.
  const auto attempt = static_cast<uint64_t>(request.attempts);
  request.client.begin(attempt, nodes[(plan_.seed + change.node.value + attempt) % nodes.size()]);
  request.client.command(
      step, [this, &request](const workload::Answer& answer) { take_answer(request, answer); });
}

void MemberOperator::take_answer(Request& request, const workload::Answer& answer) {
  request.open = false;
  if (answer.value && !answer.value->is_error()) {
    ++acknowledged_;
    // A node that finds itself removed says so, even if its id has a new holder by now.
    const NodeId node = request.change.node;
    const bool of_itself = request.change.kind == Kind::remove && request.client.asked() == node;
    if (!request.came_true && !(of_itself && holds_removed_data(node)))
      broken(fmt::format("`{}` is acknowledged, and is not true", describe(request.change)));
    return;
  }
  if (answer.value ? answer.value->text.starts_with("UNKNOWN") : answer.sent)
    request.in_doubt_at = roster_.version + 1;
  if (request.attempts < change_attempts_max)
    simulation_.after(between_change_attempts, [this, &request] { send(request); });
}

void MemberOperator::give_empty_disk(NodeId node) {
  removed_data_.erase(node);
  emptied_.insert(node);
  simulation_.wipe(node);
  simulation_.start(node);
}

void MemberOperator::tell_of_members(NodeId node) {
  simulation_.poke(node, [this, node] {
    node::ControlGroup* joining = static_cast<ServedNode*>(simulation_.process(node))->node();
    if (joining == nullptr || joining->belongs_to()) return;
    std::map<NodeId, std::string> addresses;
    for (NodeId member : members()) addresses[member] = addresses_.of(member);
    joining->suggest_peers(std::move(addresses));
  });
}

// A node that has moved finds the others, and they learn its address from it. So all must know each
// other beforehand, and one voter must stay where it is.
void MemberOperator::move(const std::map<NodeId, std::string>& addresses) {
  if (roster_.version == 0 || !settled() || faults_->has_damaged_other_than({}) ||
      committed_.voters() <= addresses.size())
    return;
  for (NodeId node : members()) {
    if (!has_its_place(node)) return;
  }
  for (const auto& [node, address] : addresses) {
    if (committed_.find(node) == nullptr) return;
  }
  for (const auto& [node, address] : addresses) {
    simulation_.crash(node, {.kind = sim::CrashKind::process, .seed = plan_.seed + node.value});
    addresses_.set(node, address);
  }
  for (const auto& [node, address] : addresses) simulation_.start(node);
  ++acknowledged_;
}

std::vector<NodeId> MemberOperator::members() const {
  if (committed_.members.empty()) return {known_to_clients_.begin(), known_to_clients_.end()};
  return committed_.members | std::views::transform(&raft::Member::node) |
         std::ranges::to<std::vector>();
}

std::vector<NodeId> MemberOperator::voters() const {
  std::vector<NodeId> nodes = members();
  std::erase_if(nodes, [&](NodeId node) {
    const raft::Member* member = committed_.find(node);
    return member != nullptr && !member->voter && !member->standby;
  });
  return nodes;
}

bool MemberOperator::settled() const {
  const NodeId leading = leader();
  if (!leading) return false;
  const raft::Raft& raft = *raft_of(simulation_, leading);
  if (!raft.committed_in_term() || raft.membership() != committed_) return false;
  if (roster_.version == 0 && committed_.members.size() != plan_.founders()) return false;
  // Once all is healed, no request can be held up for longer than its client has waited.
  const auto under_way = [&](const Request& request) {
    return request.open || (!all_healed_ && request.in_doubt_at > roster_.version);
  };
  const auto is_learner = [](const raft::Member& one) {
    return !one.voter && !one.standby && !one.read_replica;
  };
  const auto has_moved = [&](const node::Seat& seat) {
    return seat.address != addresses_.of(seat.node);
  };
  return std::ranges::none_of(requests_, under_way) &&
         std::ranges::none_of(committed_.members, is_learner) &&
         std::ranges::none_of(roster_.seats, has_moved);
}

bool MemberOperator::has_its_place(NodeId node) const {
  const raft::Raft* raft = raft_of(simulation_, node);
  if (raft == nullptr || raft->hard_state().damaged) return false;
  const raft::Member* member = committed_.find(raft->replica());
  return member != nullptr && (member->voter || member->standby) != member->read_replica &&
         raft->membership() == committed_;
}

std::optional<std::string> MemberOperator::settle(const RunUntil& run_until, Duration patience) {
  all_healed_ = true;
  const auto whole = [&] {
    const std::vector<NodeId> nodes = members();
    for (NodeId node : nodes) {
      if (holds_removed_data(node) && explains_stop(node)) give_empty_disk(node);
    }
    return settled() &&
           std::ranges::all_of(nodes, [&](NodeId node) { return has_its_place(node); });
  };
  if (run_until(whole, patience)) return {};
  return fmt::format("the members do not settle: {}{}",
                     diagnose(simulation_, members(), voters().size()),
                     standing(simulation_, simulation_.nodes()));
}

}  // namespace coterie::trial
