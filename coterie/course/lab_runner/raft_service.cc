// See raft_service.h.
#include "coterie/course/lab_runner/raft_service.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"

namespace coterie::lab {

namespace {

raft::ClusterOptions cluster_options(const RaftServiceOptions& options) {
  raft::ClusterOptions cluster = bare_cluster(options.seed, options.replicas);
  cluster.delay_min = cluster.delay_max = options.delay;
  cluster.sync_min = cluster.sync_max = options.sync;
  cluster.peer_down_seen = 0;  // the machine is gone, and no closed connection tells
  cluster.raft.heartbeat_interval = options.heartbeat();
  cluster.raft.election_timeout_min = options.timeout;
  // Raft refuses waits that are all the same; a nanosecond makes them so.
  cluster.raft.election_timeout_max =
      options.timeout + std::max(options.spread.value_or(options.timeout), nanoseconds(1));
  return cluster;
}

}  // namespace

RaftService::RaftService(const RaftServiceOptions& options, bool told) {
  raft::ClusterOptions made = cluster_options(options);
  if (told) recorder_ = std::make_unique<RaftRecorder>(made);
  made.on_message = [this, tell = made.on_message](const raft::Transmitted& transmitted) {
    if (!stood_ && std::holds_alternative<raft::VoteRequest>(transmitted.message.body))
      stood_ = {transmitted.sent, transmitted.message.from_node};
    if (tell) tell(transmitted);
  };
  cluster_ = std::make_unique<raft::RaftCluster>(made);
  // Somebody must lead before it can fail. Where waits hardly differ that may take many tries, so a
  // node is asked to stand alone.
  cluster_->tick(NodeId(1));
  const bool began = await_leader();
  COTERIE_ASSERT(began);
  Random random(mix_seed(options.seed, 1));
  cluster_->run_for(options.timeout + Duration{random.between(0, options.heartbeat().ns)});
}

bool RaftService::serves() const {
  return leader() && cluster_->machine(leader()).committed_in_term();
}

void RaftService::kill_leader() {
  died_ = cluster_->now();
  term_ = cluster_->machine(leader()).term();
  cluster_->crash(leader());
  stood_.reset();
}

bool RaftService::await_leader(Duration patience) {
  return cluster_->run_until([&] { return serves(); }, patience);
}

Outage RaftService::outage() const {
  return {stood_->first - died_, since_death(),
          static_cast<uint64_t>(cluster_->machine(leader()).term() - term_)};
}

Outage observe_outage(const RaftServiceOptions& options) {
  RaftService service(options);
  service.kill_leader();
  service.await_leader();
  return service.outage();
}

void make_leader(raft::RaftCluster& cluster, NodeId node) {
  const auto leads = [&] {
    if (cluster.leader() && cluster.leader() != node) cluster.transfer(cluster.leader(), node);
    return cluster.leader() == node && cluster.machine(node).committed_in_term();
  };
  const bool in_time = cluster.run_until(leads, seconds(600));
  COTERIE_ASSERT(in_time);
}

raft::ClusterOptions bare_cluster(uint64_t seed, size_t nodes) {
  raft::ClusterOptions options;
  options.seed = seed;
  options.nodes = nodes;
  options.hello_interval = {};
  options.watched = false;
  return options;
}

}  // namespace coterie::lab
