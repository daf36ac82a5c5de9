// The clients that begin when the faults of a trial have ended: they ask whether the healed nodes serve, and read
// the final data.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "coterie/tools/trial/cluster/runner.h"

namespace coterie::trial {

class LateClients {
 public:
  using Nodes = std::vector<NodeId>;
  using Obstacle = std::optional<std::string>;             // none: all went well
  static constexpr uint32_t closing = 900, probing = 901;  // their numbers

  // All that it refers to outlives the clients.
  struct Setting {
    sim::Simulation& simulation;
    const Plan& plan;
    Seen& seen;
    const Nodes& members;
    Duration patience;
    std::function<std::shared_ptr<SimClient>(uint32_t number, const Nodes&, uint64_t seed)> connect;
    // False: the time is over, or the trial has failed.
    std::function<bool(const std::function<bool()>&, Duration)> run_until;
  };

  explicit LateClients(Setting setting) : setting_(std::move(setting)) {}

  // Waits until these clients are done.
  Obstacle await_end(std::span<const std::unique_ptr<Runner>> runners, const Nodes& healed) const;
  // Runs one client to its end.
  Obstacle run(std::unique_ptr<workload::Script> script, uint32_t number, const Nodes& healed,
               uint64_t seed);

  // A new client must have a few conversations in a row without an error.
  Obstacle ask_until_served(const Nodes& healed);
  // A waiter must time out, although nobody writes.
  Obstacle await_timeout(const Nodes& healed);
  // Works for Plan::frozen_ms, in which sessions are closed, and the log leaves the other nodes behind.
  Obstacle go_on_without_the_rest(const Nodes& healed);

 private:
  Runner& start(std::unique_ptr<workload::Script> script, uint32_t number, const Nodes& nodes,
                uint64_t seed);
  std::string explain(const Nodes& healed, const std::string& symptom) const;

  const Setting setting_;
  // Both are kept, because what they have scheduled may still come.
  std::vector<std::unique_ptr<Runner>> runners_;
  std::shared_ptr<SimClient> waiter_;
};

}  // namespace coterie::trial
