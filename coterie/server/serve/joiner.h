// What --join does. An empty node asks the cluster for its members, so that it knows its peers, and
// adds itself unless a seat is waiting for it. The rest is the leader's work. Each step can be
// repeated, and is, until the node is taken in. A node that has data never adds itself: it asks when it
// starts and while it is not ready, in case its peers have moved or it was removed.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "coterie/server/net/net_world.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/server/serve/options/join_target.h"
#include "coterie/server/serve/options/serve_options.h"

namespace coterie::server {

class Joiner {
 public:
  // All three outlive it, and the world has no turn after its end. REQUIRES: options.join
  Joiner(world::NetWorld& world, node::ControlGroup& node, const ServeOptions& options);
  Joiner(const Joiner&) = delete;
  Joiner& operator=(const Joiner&) = delete;

  // It has stopped the node, whose directory is that of a cluster of its own.
  bool misplaced() const { return misplaced_; }

 private:
  // Shared with the thread, which a node that stops does not wait for.
  struct Call {
    Result<ListedCluster> outcome;
    std::atomic<bool> done = false;
  };
  using Work = std::function<Result<ListedCluster>(JoinTarget&)>;
  using Then = std::function<void(const ListedCluster&)>;

  bool has_only_run_alone() const;
  void warn_if_it_votes();
  void attempt();
  void call(const Work& work, const Then& then);
  void await(const std::shared_ptr<Call>& under_way, const Then& then);
  void on_list(const ListedCluster& listed);
  void try_later(const std::string& problem);

  world::NetWorld& world_;
  node::ControlGroup& node_;
  const ServeOptions& options_;
  std::string problem_;  // the same one is logged once
  Duration pause_ = milliseconds(100);
  bool first_attempt_ = true;  // the node has not been told its outcome yet
  bool warned_of_vote_ = false;
  bool misplaced_ = false;
};

}  // namespace coterie::server
