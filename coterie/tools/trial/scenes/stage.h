// The cluster of a scene. Its calls let virtual time pass until they are done.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/resp/value.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/scenes/staged_node.h"

namespace coterie::trial {

inline constexpr Duration stage_patience = seconds(12);

class Stage {
 public:
  explicit Stage(uint64_t seed);

  sim::Simulation& simulation() { return simulation_; }
  StagedMachine& machine(NodeId node) { return machines_[node]; }

  void found(uint64_t nodes);
  // Until the running nodes are ready, in touch, and agree on the leader and the feature level. False: they do not.
  bool settle();
  bool await(const std::function<bool()>& condition, Duration patience = stage_patience) {
    return simulation_.run_until(condition, patience);
  }
  NodeId leader();  // as the first running node knows it

  std::shared_ptr<StagedSocket> connect(NodeId node, std::string remote, server::SocketFacts facts);
  void write(StagedSocket& socket, std::string_view bytes);

 private:
  const server::Hub& hub(NodeId node);

  std::map<NodeId, StagedMachine> machines_;  // outlive the nodes
  sim::Simulation simulation_;
};

std::string encode_request(const std::vector<std::string>& words);

}  // namespace coterie::trial
