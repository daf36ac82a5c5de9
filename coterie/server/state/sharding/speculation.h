// A transaction across groups is executed speculatively on a scratch state, by an Executor that is given a Speculation.
// The commands of a script are known only as it runs, so the executor hands each command to this
// interface, which finds out what it answers and notes it as a step for the group that owns its keys.
// server/shard/speculation implements it, as a pure function of what the router has fetched.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

class Execution;
struct CommandDefinition;

class Speculation {
 public:
  // Writes the reply, in place of run_handler() or by calling it.
  virtual void execute(Execution& execution) = 0;
  // For what the executor has done itself to the data of the control group.
  virtual void note_control_command(const CommandDefinition& command,
                                    std::span<const std::string_view> args) = 0;
  virtual void note_control_step(Step step) = 0;
  // Something reads the data of the control group.
  virtual void need_control() = 0;
  // For undoing: the steps that were noted after there were `count` are dropped.
  virtual size_t steps() const = 0;
  virtual void keep_steps(size_t count) = 0;
  // The speculation has to be repeated, and a script that goes on would reveal nothing more.
  virtual bool must_stop() const = 0;
  // A script has used so many further steps.
  virtual void note_script_steps(uint64_t /*count*/) {}
  // How many more it may use, if the speculation has to be repeated anyway.
  virtual std::optional<uint64_t> steps_to_guess() const { return std::nullopt; }

 protected:
  ~Speculation() = default;
};

}  // namespace coterie::state
