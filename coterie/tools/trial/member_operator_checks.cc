// What must hold while the members change. See member_operator.h.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/trial/cluster/stall.h"
#include "coterie/tools/trial/member_operator.h"

namespace coterie::trial {

void MemberOperator::broken(std::string reason) {
  if (!broken_) broken_ = std::move(reason);
}

std::optional<std::string> MemberOperator::look(const std::vector<const raft::Raft*>& machines) {
  if (!plan_.changes_members()) return {};
  for (const raft::Raft* machine : machines) {
    const NodeId node = machine->node();
    const ClusterId cluster = node_of(simulation_, node)->belongs_to();
    if (!cluster_) cluster_ = cluster;
    if (cluster != cluster_) return fmt::format("node {} belongs to a second cluster", node);
    const uint64_t version = node_of(simulation_, node)->roster().version;
    if (std::exchange(roster_versions_[{node, machine->incarnation()}], version) > version)
      return fmt::format("node {} goes back to version {} of the roster", node, version);
    if (!holds_removed_data(node)) newest_term_ = std::max(newest_term_, machine->term());
    if (auto held = invariants_.observe(*machine); !held) return held.error().message;
    if (invariants_.committed() != committed_) follow_committed();
  }
  return broken_;
}

void MemberOperator::follow_committed() {
  const raft::Membership before = std::exchange(committed_, invariants_.committed());
  roster_ = node::roster_in(committed_.context, cluster_);
  for (const raft::Member& member : before.members) {
    if (!committed_.was_removed(member.node)) continue;
    check_was_asked(member.node, false);
    removed_data_.insert(member.node);
    removals_.insert(member.node);
    // It may have stood for election in a term that the others never hear of.
    newest_term_ = {};
    for (const NodeId node : members()) {
      if (const raft::Raft* raft = raft_of(simulation_, node))
        newest_term_ = std::max(newest_term_, raft->term());
    }
  }
  for (const raft::Member& member : committed_.members) {
    const bool is_new = member.node.value > plan_.founders() || before.was_removed(member.node);
    if (is_new && before.find(member.node) == nullptr) check_was_asked(member.node, true);
    // Its disk may have been empty when it was removed.
    if (member.replica && !invariants_.removal_is_committed(member.replica))
      removed_data_.erase(member.node);
    if (member.replica && known_to_clients_.insert(member.node).second && serving_)
      serving_({known_to_clients_.begin(), known_to_clients_.end()});
    const node::Seat* seat = roster_.find(member.node);
    if (roster_.version != 0 && (seat == nullptr || seat->read_replica != member.read_replica))
      broken(fmt::format("the roster and Raft disagree about node {}", member.node));
  }
  for (Request& request : requests_) request.came_true |= is_as_asked(request.change);
}

void MemberOperator::check_was_asked(NodeId node, bool added) {
  const auto explains = [&](const Request& request) {
    const Kind kind = request.change.kind;
    return request.change.node == node && (request.open || request.in_doubt_at != 0) &&
           (added ? kind != Kind::remove && kind != Kind::promote : kind == Kind::remove);
  };
  if (std::ranges::any_of(requests_, explains)) return;
  broken(fmt::format("node {} is {}, and every request for that has been answered", node,
                     added ? "added" : "removed"));
}

bool MemberOperator::is_as_asked(const PlannedChange& change) const {
  const raft::Member* member = committed_.find(change.node);
  if (change.kind == Kind::remove) return committed_.was_removed(change.node);
  if (change.kind == Kind::promote) return member != nullptr && (member->voter || member->standby);
  return member != nullptr && member->read_replica == (change.kind == Kind::add_read_replica);
}

bool MemberOperator::explains_stop(NodeId node) const {
  const auto reason = simulation_.stop_reason(node);
  return reason && holds_removed_data(node) && reason->find("was removed") != std::string::npos;
}

std::optional<std::string> MemberOperator::check_removed(const RunUntil& run_until,
                                                         Duration patience) {
  for (const NodeId node : std::set(removed_data_)) {
    const auto stopped = [&] { return explains_stop(node); };
    if (!stopped()) {
      const raft::Raft* raft = raft_of(simulation_, node);
      const auto reached = [&](NodeId member) { return addresses_.reaches(node, member); };
      if (raft == nullptr || std::ranges::none_of(members(), reached)) continue;
      if (!run_until(stopped, patience))
        return fmt::format("node {} was removed and reaches a member, but goes on", node);
    }
    // A fault may have kept it from writing down what it knew. Now none does.
    simulation_.start(node);
    if (!run_until(stopped, seconds(5))) continue;
    simulation_.partition({node});
    simulation_.start(node);
    if (!run_until(stopped, seconds(5)))
      return fmt::format("node {} has forgotten that it was removed", node);
  }
  return {};
}

}  // namespace coterie::trial
