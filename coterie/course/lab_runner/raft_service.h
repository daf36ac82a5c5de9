// A service of Raft replicas that loses its leader. The replicas are the production machines
// (coterie/server/raft) in virtual time, and nobody tells them that one is gone.
//
// The outage then has two parts: nothing happens until the election timeout of a replica is over
// (detection), and then the others must vote for it (election). Ongaro and Ousterhout, "In Search
// of an Understandable Consensus Algorithm", 2014, sections 5.2 and 9.3.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/raft_recorder.h"
#include "coterie/tools/raft_cluster/raft_cluster.h"

namespace coterie::lab {

struct RaftServiceOptions {
  size_t replicas = 3;
  Duration timeout = milliseconds(300);  // followers wait at least so long for a silent leader
  Duration delay = milliseconds(10);     // of each message
  Duration sync = microseconds(300);     // of each disk
  uint64_t seed = 1;
  // Each follower draws by how much longer it waits, up to this; none: up to twice the time.
  std::optional<Duration> spread = {};
  std::optional<Duration> heartbeat_interval = {};  // none: as in the server, 40 ms for 300 ms

  Duration heartbeat() const { return heartbeat_interval.value_or(Duration{timeout.ns * 2 / 15}); }
};

struct Outage {
  Duration noticed;        // from the crash until a replica asks for votes
  Duration lasted;         // from the crash until another leader can serve
  uint64_t elections = 0;  // more than one where the votes were split
  Duration elected() const { return lasted - noticed; }
};

class RaftService {
 public:
  // With a leader that can serve, at a random moment between two of its heartbeats. `told`: for
  // recorder(). REQUIRES: at least 3 replicas
  explicit RaftService(const RaftServiceOptions& options, bool told = false);
  RaftService(const RaftService&) = delete;
  RaftService& operator=(const RaftService&) = delete;

  raft::RaftCluster& cluster() { return *cluster_; }
  RaftRecorder& recorder() { return *recorder_; }
  NodeId leader() const { return cluster_->leader(); }  // 0: none
  bool serves() const;

  void kill_leader();
  // Until it serves again; false: not within `patience`.
  bool await_leader(Duration patience = seconds(100'000));
  Duration since_death() const { return cluster_->now() - died_; }
  Outage outage() const;  // REQUIRES: it serves again, since this moment
  NodeId candidate() const { return stood_->second; }  // who noticed. REQUIRES: somebody did

 private:
  std::unique_ptr<RaftRecorder> recorder_;
  std::unique_ptr<raft::RaftCluster> cluster_;
  std::optional<std::pair<Instant, NodeId>> stood_;  // the first to ask for votes since the crash
  Instant died_;
  Term term_;
};

Outage observe_outage(const RaftServiceOptions& options);

// Runs the cluster until this node can serve; whoever else is elected hands over to it.
void make_leader(raft::RaftCluster& cluster, NodeId node);

// A cluster whose nodes send nothing but Raft's messages. What comes out is judged by the lab.
raft::ClusterOptions bare_cluster(uint64_t seed, size_t nodes);

}  // namespace coterie::lab
