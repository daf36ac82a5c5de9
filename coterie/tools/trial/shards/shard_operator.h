// The operator of a sharded run: it sends the plan's changes of shards as COTERIE SHARD, to any node.
// A change need not make sense when its time comes: then the cluster must refuse it.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/shards/talk.h"

namespace coterie::trial {

class ShardOperator {
 public:
  static constexpr uint32_t first_client = 910;

  ShardOperator(TalkSetting& setting, const GroupReplicas& groups)
      : setting_(setting), groups_(groups) {}

  void start();  // times in the plan count from now
  void finish() { finished_ = true; }
  // Shards the cluster, unless that has happened or a request is under way.
  void shard_if_needed();
  void move_to(const std::vector<NodeId>& nodes);
  bool idle() const;
  uint64_t acknowledged() const { return acknowledged_; }

 private:
  Talk::Words words_for(const PlannedShardChange& change, const state::ShardMap& map) const;
  void send(Talk::Words words);

  TalkSetting& setting_;
  const GroupReplicas& groups_;
  std::vector<std::shared_ptr<SimClient>> connections_;
  uint64_t acknowledged_ = 0;
  bool finished_ = false;
};

}  // namespace coterie::trial
