// A node that is started empty and alone founds a cluster. If it is really a member that has lost its
// disk, the other members keep dialling its address, and their notices (net/peers/notices.h) show a
// seat for it. Such a notice is a claim. See docs/decisions/0006-bootstrap.md.
//
// One claim stops the node's service and changes nothing: it may come from the last member of a
// cluster that was given up. Claims of a majority show that their cluster lives.
#pragma once

#include <set>
#include <string>

#include "coterie/server/node/messages/roster.h"

namespace coterie::node {

class Claims {
 public:
  explicit Claims(NodeId self) : self_(self) {}

  // `roster`: of another cluster than this node's. Version 0: the seats are those of --cluster.
  // Returns whether it is the first claim of that cluster.
  bool hear(NodeId from, const Roster& roster);

  ClusterId cluster() const { return cluster_; }  // zero: there is no claim
  // The node is to set its data aside, and to join that cluster.
  bool have_majority() const { return have_majority_; }
  std::string reason() const;  // why the node does not serve, and what to do

 private:
  NodeId self_;
  ClusterId cluster_;
  std::set<NodeId> claimants_;
  bool have_majority_ = false;
};

}  // namespace coterie::node
