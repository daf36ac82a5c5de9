// A ScriptRunner is one client at its work in the simulator: it takes a script's commands to a
// node, one after the other, and keeps the history of what came of them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "coterie/tools/trial/cluster/runner.h"
#include "coterie/tools/workload/script.h"

namespace coterie::trial {

class ScriptRunner final : public Runner {
 public:
  ScriptRunner(sim::Simulation& simulation, Seen& seen, std::unique_ptr<workload::Script> script,
               uint32_t number, std::shared_ptr<SimClient> connection);

  void finish() override;
  bool done() const override { return done_; }
  void abandon() override;
  std::string describe() const override;

 private:
  void go_on() override;
  void send(const workload::Step& step);
  void take(const workload::Answer& answer, Instant called);
  void collect();

  Seen& seen_;
  std::unique_ptr<workload::Script> script_;
  uint64_t pauses_ = 0;  // counts them: one that is cut short does nothing when it is over
  bool chosen_ = false;  // a step is taken from the script, and not yet answered
  std::optional<Instant> asked_at_;  // it is under way since then
  bool done_ = false;
};

}  // namespace coterie::trial
