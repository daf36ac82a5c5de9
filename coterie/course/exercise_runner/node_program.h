// One start of a student's program, made to look like a machine of base/machine.h: a message or a
// tick goes in, outputs come out, and no time passes meanwhile. Under Coterie's protocol the
// program says when a step is done; under Maelstrom's host/virtual_time.h sees it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "coterie/course/exercise_runner/attempt.h"
#include "coterie/course/exercise_runner/host/virtual_time.h"
#include "coterie/course/exercise_runner/protocol.h"

namespace coterie::exercise {

// What the nodes of a run have printed.
struct Printed {
  static constexpr uint64_t outputs_max = 200'000;  // messages, stores and notes
  static constexpr uint64_t output_bytes_max = 60 << 20;
  static constexpr uint64_t noise_lines_max = 1'000'000;
  static constexpr size_t error_bytes_kept = 1'500;

  uint64_t outputs = 0, output_bytes = 0, noise_lines = 0;
  std::string first_noise, last_errors;
};

class NodeProgram {
 public:
  // `setup` and `printed` outlive it.
  NodeProgram(const Setup& setup, std::string name, Printed& printed)
      : setup_(setup), name_(std::move(name)), printed_(printed) {}

  // Errors are those of host/process_group.h; after one it may only be destroyed.
  Result<void> start(Now now, uint64_t seed);
  // `packet`: null for a tick. `when`: the simulator's time, for the log. No Noise or Done is returned.
  Result<std::vector<Output>> step(const Packet* packet, Now now, Instant when);
  Result<void> check_usage() { return processes().check_usage(); }
  Instant next_deadline() const { return deadline_; }

 private:
  ProcessGroup& processes() { return traced_ ? traced_->processes() : *untraced_; }
  Result<void> step_until_done(const Packet* packet, Now now);
  Result<void> step_until_idle(const Packet* packet, Now now);
  void send(const json::object& line);
  // Adds it to outputs_, unless it is noise or the end of the step.
  Result<std::optional<Done>> take(const std::string& line);
  void take_errors();
  void log(std::string_view direction, std::string_view line) const;

  const Setup& setup_;
  std::string name_;
  Printed& printed_;
  std::unique_ptr<ProcessGroup> untraced_;
  std::unique_ptr<VirtualTime> traced_;
  Instant started_, when_;
  Instant deadline_ = Instant::never();
  int64_t steps_ = 0;
  std::vector<Output> outputs_;
};

}  // namespace coterie::exercise
