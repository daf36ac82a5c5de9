// The sites of one transaction in a message simulator, for tests and labs: their logs outlive
// crashes, and their votes and decisions are kept for the atomicity checker. Node 1 coordinates.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "coterie/course/algorithms/commit/site.h"
#include "coterie/tools/checker/atomicity.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::commit {

struct SiteClusterOptions {
  uint64_t participants = 2;  // nodes 2, 3 ...
  Duration timeout = milliseconds(300);
  NodeId votes_no = {};  // 0: nobody
  sim::MessageSimulatorOptions network = {};
};

template <class Protocol>  // TwoPhase or ThreePhase
class SiteCluster {
 public:
  explicit SiteCluster(const SiteClusterOptions& options) : world_(options.network) {
    for (uint64_t i = 1; i <= options.participants + 1; ++i) sites_.emplace_back(i);
    for (const NodeId site : sites_) {
      if (site != sites_.front()) history_.participants.insert(site.value);
      world_.add(site, [this, options](NodeId self, Now now) {
        return Protocol({self, sites_, self != options.votes_no, options.timeout}, logs_[self],
                        now);
      });
    }
    world_.on_effects([this](NodeId site, const Site::Effects& effects) {
      for (const State state : effects.log) store(site, state);
      if (hook_) hook_(site, effects);
    });
  }

  sim::MessageSimulator<Protocol>& world() { return world_; }
  // In place of the simulator's own, which is taken.
  void on_effects(std::function<void(NodeId, const Site::Effects&)> hook) {
    hook_ = std::move(hook);
  }
  void begin() { world_.input(sites_.front(), Begin{}); }

  const std::vector<NodeId>& sites() const { return sites_; }
  std::vector<State>& log(NodeId site) { return logs_[site]; }
  const checker::CommitHistory& history() const { return history_; }

 private:
  void store(NodeId site, State state) {
    using Kind = checker::CommitEvent::Kind;
    logs_[site].push_back(state);
    if (state == State::prepared) history_.events.push_back({site.value, Kind::voted_yes});
    if (state == State::committed) history_.events.push_back({site.value, Kind::committed});
    if (state == State::aborted) history_.events.push_back({site.value, Kind::aborted});
  }

  sim::MessageSimulator<Protocol> world_;
  std::vector<NodeId> sites_;
  std::map<NodeId, std::vector<State>> logs_;
  checker::CommitHistory history_;
  std::function<void(NodeId, const Site::Effects&)> hook_;
};

}  // namespace coterie::commit
