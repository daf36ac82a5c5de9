// The replicas of data groups that one node holds. Those on its disk are opened at the start. A new one is
// made when a fresh map wants it here. One is deleted only for a reason that no later map takes back: its
// group has committed its removal, the group has left the map, or the map names another identity. A map
// that merely lists other nodes is no such reason, because the replica may still be a voter.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "coterie/server/shard/groups/group_replica.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

class Replicas {
 public:
  using All = std::map<GroupId, std::unique_ptr<GroupReplica>>;

  explicit Replicas(ReplicaHost host) : host_(std::move(host)) {}

  // Before the first turn. `map` may be null.
  Result<void> open(const std::vector<world::FileInfo>& files, const state::ShardMap* map);
  void follow(const state::ShardMap& map);  // after each change
  // Makes and deletes replicas. `fresh`: the map is at most a moment old. `durable`: the last group
  // that a start would find in its map.
  void tend(const state::ShardMap& map, bool fresh, GroupId durable, Instant now);

  void on_frame(NodeId from, const Envelope& envelope, Payload frame, const state::ShardMap* map);
  void on_link(NodeId peer, world::LinkChange change);
  void on_peer_busy(NodeId peer);
  void set_parameters(const node::NodeParameters& parameters);
  void set_keys(const std::shared_ptr<const store::Keyring>& keys);

  const All& all() const { return all_; }  // with those that are being deleted
  // nullptr: there is none, or it is being deleted.
  GroupReplica* find(GroupId group) const;
  const node::NodeOptions& options() const { return host_.options; }

 private:
  const char* reason_to_delete(GroupId group, const node::Node& node, const state::ShardMap& map,
                               bool fresh, Instant now);
  bool belongs_here(const state::GroupRecord& record) const;
  void share_memory();

  ReplicaHost host_;
  All all_;
  std::map<GroupId, state::GroupRecord> followed_;  // only the lists of nodes
  std::map<GroupId, Instant> left_at_;
};

}  // namespace coterie::shard
