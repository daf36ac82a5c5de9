// Bootstrap is the one-time creation of a cluster by its empty nodes. When all named nodes have
// answered and are empty, the one with the least id makes the bootstrap record, keeps it durably,
// and only then tells the others. So there cannot be two records, whoever crashes when; and a node
// whose disk was wiped never bootstraps a second cluster beside the first, because the others are
// not empty.
//
// A node that is not in the record (its disk was wiped since) takes the record over only when a
// leader of that cluster addresses it: until then it acts like any empty node.
//
// A directory whose replica was given up (its vote is lost, or it stopped uncleanly under a weaker
// --fsync) is not empty: it may be all that is left of a cluster. Nobody bootstraps beside it, and
// its data are kept until its own cluster takes the node in as a new replica.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/base/ids.h"
#include "coterie/server/node/messages/wire.h"

namespace coterie::node {

class Bootstrap {
 public:
  // `named`: all nodes of the cluster, this one included, ordered. `given_up`: this directory holds
  // the data of a replica that was given up.
  Bootstrap(NodeId self, ReplicaId replica, std::vector<NodeId> named, bool given_up = false);

  void heard(const Hello& hello);

  // True: this node is to make the record now.
  bool may_bootstrap() const;
  // The record, with this identity. REQUIRES: may_bootstrap()
  BootstrapRecord found(ClusterId cluster, uint16_t own_level = feature_level_known,
                        bool is_witness = false) const;

  // The record of a cluster that has this replica in it, heard from a peer.
  std::optional<BootstrapRecord> invitation() const;
  // The record of `cluster`, when a peer has it: for one whom its leader has addressed.
  std::optional<BootstrapRecord> record_of(NodeId peer) const;

  // Why nothing has happened yet, for status: "waiting for node 3", "node 2 names other nodes".
  std::string waiting_for() const;

 private:
  NodeId self_;
  ReplicaId replica_;
  std::vector<NodeId> named_;
  bool given_up_;
  std::map<NodeId, Hello> heard_;
};

// Why the nodes must not found this cluster, and what to do. Empty: they may.
std::string why_not_founded(const BootstrapRecord& record);

}  // namespace coterie::node
