// The operator of a sharded cluster under torture. It shards the cluster, then keeps slots and replicas
// moving with COTERIE SHARD, and counts what has arrived. It sees only what COTERIE SHARD LIST tells.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/server/resp/value.h"
#include "coterie/tools/torture/cluster_events.h"

namespace coterie::torture {

// The answer to COTERIE SHARD LIST, as far as the operator needs it.
struct ShardList {
  struct Group {
    uint64_t id = 0, copies = 0;
    std::set<uint64_t> members;
    bool leaving = false;
  };
  uint64_t version = 0;
  std::vector<Group> groups;
  std::vector<uint64_t> owners;  // by slot; 0: the control group
  std::string unsettled;         // what is left to do, or is amiss; empty: nothing
};
// Fault::invalid: it is no such answer.
Result<ShardList> parse_shard_list(std::string_view json);

class ShardOperator {
 public:
  using Words = std::vector<std::string>;
  // Sends a command to a node, numbered from 1, and waits a short time for the answer.
  using Ask = std::function<Result<resp::Value>(uint64_t node, const Words&)>;

  ShardOperator(uint64_t nodes, uint64_t shards, uint64_t seed, Ask ask,
                std::function<void(const std::string&)> note);

  // Asks for the first groups, unless the cluster has them. Call it until it succeeds.
  Result<void> shard();
  // Looks at the map now and then. If it `may_change` it, it does so when the last change is
  // finished, and sometimes before.
  void turn(Instant now, bool may_change);
  // Every node says that nothing is left to do, and that every group has its leader and its replicas.
  // Otherwise which node does not, and why.
  Result<void> settled();

  // Since the cluster was first settled.
  const MoveCounts& counts() const { return counts_; }
  // The most groups that it lets the cluster have, when it began with `shards`.
  static uint64_t groups_max(uint64_t shards) { return shards + 1; }

 private:
  Result<ShardList> look(uint64_t node);
  void count(const ShardList& newer);
  Words draw_change();
  uint64_t usual_copies() const;

  uint64_t nodes_, shards_;
  Random random_;
  Ask ask_;
  std::function<void(const std::string&)> note_;
  std::optional<ShardList> known_;  // the newest, once the cluster has been settled
  Instant next_look_;
  uint64_t unfinished_ = 0;       // changes that were accepted
  uint64_t changed_version_ = 0;  // of the map before the last of them
  MoveCounts counts_;
};

}  // namespace coterie::torture
