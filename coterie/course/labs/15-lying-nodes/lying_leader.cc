// See lying_leader.h.
#include "coterie/course/labs/15-lying-nodes/lying_leader.h"

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coterie/course/algorithms/raft_member/group_member.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::byzantine {

namespace {

constexpr NodeId leader(1), deceived(2);

struct Node : raft::GroupMember {
  void step(Input&& input, Now now, Effects& out) {
    GroupMember::step(std::move(input), now, out);
    for (auto& [to, message] : out.messages) {
      auto* append = std::get_if<raft::Append>(&message.body);
      if (append == nullptr || to != deceived) continue;
      for (Payload& bytes : append->entries) {
        const Entry entry = *Entry::from_bytes(bytes);
        if (entry.kind == EntryKind::commands) bytes = make_entry(entry, "-70").bytes;
      }
    }
  }
};

}  // namespace

size_t versions_under_raft(size_t nodes) {
  sim::MessageSimulator<Node> simulator({.seed = 1});
  const std::vector<NodeId> members = lab::node_ids(nodes);
  lab::add_nodes(simulator, nodes, [&](NodeId node, Now now) {
    return Node{{{node, members}, {}, now}};
  });
  std::set<std::string> versions;
  simulator.on_effects([&](NodeId node, const Node::Effects& out) {
    for (const Payload& command : out.committed)
      if (node != leader) versions.insert(command.text());
  });
  simulator.run_for(milliseconds(10));
  simulator.input(leader, Node::Command{Payload::copy_of("-80")});
  simulator.run_for(milliseconds(10));
  return versions.size();
}

}  // namespace coterie::labs::byzantine
