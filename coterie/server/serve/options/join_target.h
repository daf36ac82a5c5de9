// The cluster that --join names, as its client port shows it. The command line supplies the client.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"

namespace coterie::server {

struct ListedCluster {
  std::string cluster;  // hex
  uint64_t roster_version = 0;
  std::map<NodeId, std::string> peers;         // of all members; empty: that address is not known
  std::map<NodeId, std::string> running = {};  // the client addresses of the members that are up
};

// The calls wait for the network, and are made on a thread of their own, one at a time.
class JoinTarget {
 public:
  virtual ~JoinTarget() = default;
  // COTERIE MEMBER LIST, at the first node that answers and belongs to a cluster.
  virtual Result<ListedCluster> list() = 0;
  // COTERIE MEMBER with these words. Fault::invalid: the cluster has refused.
  virtual Result<void> change(const std::vector<std::string>& words) = 0;
};

}  // namespace coterie::server
