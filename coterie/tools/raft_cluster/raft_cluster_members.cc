// Changes of membership in a RaftCluster, and what is checked about them. See raft_cluster.h.
#include <fmt/format.h>

#include "coterie/server/raft/quorum.h"
#include "coterie/tools/raft_cluster/raft_cluster.h"

namespace coterie::raft {

namespace {

bool hears_majority(const Raft& leader) {
  size_t heard = 0;
  for (const Member& member : leader.membership().members) {
    const auto peer = leader.progress().find(member.node);
    if (member.voter && (peer == leader.progress().end() || peer->second.recently_active)) ++heard;
  }
  return heard >= leader.membership().majority();
}

}  // namespace

ChangeResult RaftCluster::change(NodeId id, const MembershipChange& change) {
  Node& node = at(id);
  if (!node.machine || failure_) return {ChangeResult::Outcome::not_leader};
  membership_invariants_.asked(change.kind, change.node);
  const size_t voters = node.machine->membership().voters();
  const ChangeResult dry = node.machine->check_change(change, time());
  ChangeResult verdict;
  turn(node, [&](Raft& machine) {
    verdict = machine.change_membership(change, time(), out_);
    if (machine.membership().voters() == voters) return;
    check_majority_is_up(machine.membership());
    if (options_.promises && !hears_majority(machine))
      expect(fail(Fault::corrupt, "a change leaves a majority that its leader does not hear"));
  });
  const bool hands_over = dry.outcome == ChangeResult::Outcome::accepted && change.node == id &&
                          change.kind == MembershipChange::Kind::remove;
  if (dry.outcome != verdict.outcome && !hands_over)
    expect(fail(Fault::corrupt, "a dry run says something else than the change: " + dry.reason));
  if (hands_over && !node.machine->hands_over())
    expect(fail(Fault::corrupt, fmt::format("node {} accepts its removal, and stays", id)));
  return verdict;
}

// A leader cannot know of a crash at once, but it must after the slowest message and a timeout.
void RaftCluster::check_majority_is_up(const Membership& next) {
  const Duration noticed_after =
      options_.late_max + options_.delay_max + options_.raft.election_timeout_max;
  size_t there = 0;
  for (const Member& member : next.members) {
    const Node& node = at(member.node);
    if (member.voter && (node.machine || now_ - node.down_since < noticed_after)) ++there;
  }
  if (there >= quorum_size(next.voters())) return;
  expect(fail(Fault::corrupt, fmt::format("a change leaves {} voters, of which only {} are up",
                                          next.voters(), there)));
}

// Like a server, which connects only to nodes that it has been told of.
bool RaftCluster::has_heard_of(const Node& node, NodeId peer) const {
  return at(peer).has_been_member ||
         (node.machine && node.machine->membership().find(peer) != nullptr);
}

}  // namespace coterie::raft
