// Watches bare Raft machines (raft::RaftCluster) and records who leads, what is sent and what is
// committed, for a picture.
//
//   raft::ClusterOptions options;
//   lab::RaftRecorder recorder(options);         // before the cluster is made
//   raft::RaftCluster cluster(options);
//   while (...) cluster.run_event(), recorder.look(cluster);
//   outcome.story = recorder.finish(cluster);
#pragma once

#include <map>

#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/raft_cluster/raft_cluster.h"

namespace coterie::lab {

class RaftRecorder {
 public:
  // Puts itself into options.on_message, and outlives the cluster.
  explicit RaftRecorder(raft::ClusterOptions& options);
  RaftRecorder(const RaftRecorder&) = delete;
  RaftRecorder& operator=(const RaftRecorder&) = delete;

  // What has changed since it last looked. After each event, or as often as it should be exact.
  void look(const raft::RaftCluster& cluster);
  void watch(raft::RaftCluster& cluster, Duration how_long);  // runs it, and looks at each event
  // What happened before is forgotten: the run begins here, at 0.
  void begin(const raft::RaftCluster& cluster);
  picture::RunRecorder& run() { return recorder_; }
  Instant at(Instant cluster_time) const { return Instant{(cluster_time - origin_).ns}; }
  picture::Run finish(const raft::RaftCluster& cluster);  // once

 private:
  struct Seen {
    bool up = true;
    raft::Role role = raft::Role::follower;
    Term term;
    NodeId leader;
    Index commit;
    bool operator==(const Seen&) const = default;
  };
  void heard(const raft::Transmitted& transmitted);

  size_t nodes_;
  picture::RunRecorder recorder_;
  Instant origin_;
  bool begun_ = false;
  std::map<NodeId, Seen> seen_;
};

// Draws a message of the cluster, on an axis that begins at `origin`.
void add_transmitted(picture::Run& run, const raft::Transmitted& transmitted, Instant origin,
                     const picture::MessageName& name);

}  // namespace coterie::lab
