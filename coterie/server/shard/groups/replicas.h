// The replicas of data groups that one node holds. Those on its disk are opened at the start. A new replica is
// made when a fresh map wants it here. A replica is deleted only for a reason that no later map takes back: its
// group has committed its removal, the group has left the map, or the map names an identity that is
// neither its own nor one that it replaces. A map that merely lists other nodes is no such reason, because
// the replica may still be a voter.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include <boost/container/flat_map.hpp>

#include "coterie/server/shard/groups/data_group.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

class Replicas {
 public:
  using All = boost::container::flat_map<GroupId, DataGroup*>;  // flat, since each turn visits all

  // The replicas are added to `groups` and removed from it. `groups` outlives this object.
  Replicas(node::GroupMap& groups, const GroupHost& host) : groups_(groups), host_(host) {}
  ~Replicas();
  Replicas(const Replicas&) = delete;
  Replicas& operator=(const Replicas&) = delete;

  // Call this before the first turn. `map` may be null.
  Result<void> open(const std::vector<world::FileInfo>& files, const state::ShardMap* map);
  void follow(const state::ShardMap& map);  // call after each change of the map
  // Makes and deletes replicas. `fresh`: the map is at most a moment old. `durable`: the last group
  // that a start would find in its map.
  void tend(const state::ShardMap& map, bool fresh, GroupId durable, Instant now);

  void on_frame(NodeId from, const node::Envelope& envelope, const Payload& frame,
                const state::ShardMap* map);
  const std::vector<GroupId>& end_turn(Instant now);  // returns the groups that had work
  Instant next_deadline() const;

  const All& all() const { return all_; }
  DataGroup* find(GroupId group) const;  // nullptr: there is none
  // Both are as of the last turn. While all replicas are quiescent, none has applied an entry for a while.
  bool all_quiescent() const { return all_quiescent_; }
  uint64_t read_activity() const { return read_activity_; }  // summed over the replicas
  bool deletes_files() const { return files_.size() > all_.size(); }
  bool empty() const { return files_.empty(); }

 private:
  const char* reason_to_delete(GroupId group, const DataGroup& replica, const state::ShardMap& map,
                               bool fresh, Instant now);
  Result<void> start(GroupId group, std::vector<world::FileInfo> found,
                     const state::GroupRecord* record);
  bool belongs_here(const state::GroupRecord& record) const;
  void share_memory();

  node::GroupMap& groups_;
  const GroupHost host_;
  All all_;
  std::vector<GroupId> worked_;
  bool all_quiescent_ = false;
  uint64_t read_activity_ = 0;
  std::map<GroupId, GroupFiles> files_;             // also of replicas that are being deleted
  std::map<GroupId, state::GroupRecord> followed_;  // only the lists of nodes
  std::map<GroupId, Instant> left_at_;
};

}  // namespace coterie::shard
