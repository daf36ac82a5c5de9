// What the families of clients that a plan adds to its workloads have in common.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/trial/checks/oracle.h"
#include "coterie/tools/trial/clients/connection_check.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// Clients that work for the plan's duration, draw from one stream, and report to the oracle.
class TimedClients {
 protected:
  // The references outlive this.
  TimedClients(sim::Simulation& simulation, const Plan& plan, Oracle& oracle, uint64_t stream)
      : simulation_(simulation),
        plan_(plan),
        oracle_(oracle),
        random_(mix_seed(plan.seed, stream)) {}

  // From its next connection on, its replies are compared with those of the oracle.
  void check_replies(SimClient& client, uint32_t number) {
    client.tap([this, number](NodeId at) {
      return std::make_unique<ConnectionCheck>(oracle_, number, at);
    });
  }
  void go_to_any_node(SimClient& connection) {
    const NodeId node(1 + random_.below(plan_.nodes));
    connection.begin(random_.next(), node);
  }

  sim::Simulation& simulation_;
  const Plan& plan_;
  Oracle& oracle_;
  Random random_;
  Instant end_;
};

// Clients that work until finish(), and judge their replies themselves. An Actor is an aggregate that
// begins with `SimClient connection; Random random;`.
template <class Family, class Actor>
class ActingClients {
 public:
  // They know only these from now on.
  void move_to(const std::vector<NodeId>& nodes) {
    for (Actor& actor : actors_) actor.connection.move_to(nodes);
  }
  void finish() { finished_ = true; }  // they begin nothing new
  const std::optional<std::string>& broken() const { return broken_; }

 protected:
  using Words = std::vector<std::string>;
  using Response = std::optional<resp::Value>;  // none: the connection has ended

  ActingClients(sim::Simulation& simulation, const Plan& plan, uint32_t first_number,
                uint64_t stream)
      : simulation_(simulation), plan_(plan), first_number_(first_number), stream_(stream) {}

  Actor& add_actor() {
    const auto number = first_number_ + static_cast<uint32_t>(actors_.size());
    const uint64_t seed = mix_seed(mix_seed(plan_.seed, stream_), number);
    return actors_.emplace_back(Actor{SimClient(simulation_, number, plan_.founder_ids(), seed),
                                      Random(mix_seed(seed, 0))});
  }
  void after_pause(Actor& actor, Duration mean, void (Family::*action)(Actor&)) {
    const double pause_ns = actor.random.exponential(static_cast<double>(mean.ns));
    simulation_.after(nanoseconds(static_cast<int64_t>(pause_ns)), [this, &actor, action] {
      if (!finished_) (static_cast<Family*>(this)->*action)(actor);
    });
  }

  sim::Simulation& simulation_;
  const Plan& plan_;
  std::deque<Actor> actors_;
  bool finished_ = false;
  std::optional<std::string> broken_;

 private:
  const uint32_t first_number_;
  const uint64_t stream_;
};

}  // namespace coterie::trial
