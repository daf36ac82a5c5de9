// Runs the requests of a transaction through the ordinary executor, on the scratch state of a pass
// (pass.h). The executor hands each command back, and its Reach says which function speculatively executes it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/shard/speculation/pass.h"
#include "coterie/server/state/sharding/speculation.h"

namespace coterie::shard {

class Speculator final : public state::Speculation {
 public:
  // `knowledge` and `wait`: as for a Pass.
  Speculator(const state::StateData& control, const Knowledge& knowledge,
             const Reporting& reporting, speculation::Pass::Wait wait = {});
  Speculated run(std::span<const Payload> requests);
  speculation::Pass& pass() { return pass_; }

  void execute(state::Execution& x) override;
  void note_control_command(const state::CommandDefinition& command, Args args) override {
    pass_.note_control_command(command, args);
  }
  void note_control_step(state::Step step) override { pass_.note_control_step(std::move(step)); }
  void need_control() override { pass_.need_control(); }
  size_t steps() const override { return pass_.log().size(); }
  void keep_steps(size_t count) override { pass_.keep_steps(count); }
  bool must_stop() const override {
    return pass_.meter().guesses_in_vain() || steps_to_guess() == uint64_t{0};
  }
  void note_script_steps(uint64_t count) override { pass_.meter().add(count); }
  std::optional<uint64_t> steps_to_guess() const override { return pass_.steps_to_guess(); }

 private:
  state::Activity activity_;
  CallTracer tracer_;
  speculation::Pass pass_;
  const uint64_t feeds_version_;
  bool may_wait_ = false;               // the request is a blocking command
  std::vector<std::string> wait_args_;  // of that request, as in Speculated
};

}  // namespace coterie::shard
