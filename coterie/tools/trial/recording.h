// A Recording watches a simulation of whole nodes and turns the run into what coterie/tools/picture draws
// (tools/picture/recorder): besides messages, crashes and disk work the role that each node believes to
// have, its clock and its log. It changes nothing of the run.
//
//   Recording recording(simulation, {});
//   ... the run ...
//   picture::Run run = recording.finish(std::move(operations), std::move(verdict));
//   run.title = ...; run.command = ...;
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::trial {

// What a node takes itself for at this moment, by its Raft machine.
struct Posture {
  picture::Standing::Role role = picture::Standing::Role::other;
  Term term;
  NodeId leader;
  Index commit;
  std::string text;  // of `other`: "not in a cluster"
};

struct RecordingOptions : picture::RecorderOptions {
  // Asked after each turn of a node; null: the node has no machine. None: processes are
  // ServedNodes.
  std::function<std::optional<Posture>(NodeId)> posture;
};

class Recording {
 public:
  // Sets the simulation's trace hook, and takes it away when it ends. The simulation outlives it.
  // Nodes that are there already are taken as they are.
  explicit Recording(sim::Simulation& simulation, RecordingOptions options = {});
  ~Recording();
  Recording(const Recording&) = delete;
  Recording& operator=(const Recording&) = delete;

  // One event of the trace; for whoever sets a hook of their own afterwards, and passes it on.
  void observe(const sim::TraceEvent& event);
  // A remark of the fault plan or of a checker, on a node's lane. Node 0: on all.
  void note(NodeId node, std::string text);

  // The run so far. Once.
  picture::Run finish(std::vector<picture::ClientOperation> operations, picture::Verdict verdict);

 private:
  struct Clock {
    int64_t read_at_ns = 0;
    int64_t drift_ppm = 0;
  };

  void look_at(NodeId node);
  void read_clock(NodeId node, bool step);
  std::optional<Posture> posture_of(NodeId node) const;
  void add_log(picture::Run& run) const;

  sim::Simulation& simulation_;
  RecordingOptions options_;
  picture::RunRecorder recorder_;
  std::map<NodeId, Clock> clocks_;  // as last read
};

}  // namespace coterie::trial
