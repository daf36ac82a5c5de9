// The coordinator of a MapReduce job gives each idle worker a task: first one map task for each
// block, if possible where the block is, then one reduce task for each partition. What a silent
// worker has mapped is mapped again. Near the end of a phase a late task gets a backup on another
// worker, and the first result counts. It also has blocks copied that have too few copies.
//
// Dean & Ghemawat, "MapReduce", 2004, sections 3.1 to 3.6. Unlike the paper's it survives a restart:
// the workers' reports tell it who has what, as block reports tell the name node of HDFS.
//
//   Assumes     Deterministic tasks; one coordinator at a time. Nodes crash and come back, messages
//               are lost, late or duplicated.
//   Guarantees  Each partition is committed at most once, with what one machine would compute. All
//               are, once faults cease, if a live worker has an intact copy of each block.
//   Does not    Begin to shuffle before the last map task is done, spill to disk, or delete the
//               surplus copies of a worker that comes back.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "coterie/course/algorithms/mapreduce/messages.h"

namespace coterie::mapreduce {

struct CoordinatorOptions {
  Racks racks;
  uint32_t blocks = 0, partitions = 1;
  Duration timeout = seconds(10);        // a worker that is silent for so long counts as dead
  Duration check_interval = seconds(1);  // for silent workers, late tasks and missing copies
  bool prefer_local = true;
  bool backup_tasks = true;  // for a task that has taken a fifth longer than the median of its kind
  uint64_t seed = 1;
  // From durable storage.
  uint64_t incarnation = 0;  // higher at each start
  std::set<uint32_t> committed = {};
};

class Coordinator {
 public:
  // It begins when all workers have reported, or after the timeout.
  Coordinator(CoordinatorOptions options, Now now);

  // REQUIRES: messages are from workers of these racks, with the same blocks and partitions
  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return check_at_; }

  bool finished() const { return options_.committed.size() == options_.partitions; }
  size_t tasks_done() const;  // falls when map output is lost
  const std::vector<NodeId>& holders(uint32_t block) const { return blocks_[block]; }

 private:
  struct Attempt {
    Assign assign;
    Instant begun;
  };
  struct Peer {
    NodeId id;
    Instant heard;
    enum class State : uint8_t { awaited, alive, dead } state = State::awaited;
    Serial serial = {};  // of its newest report
    std::vector<uint32_t> blocks = {}, outputs = {};
    std::optional<Attempt> attempt = {};
  };

  void hear(Peer& peer, Report&& report, Instant now, Effects& out);
  void check(Instant now, Effects& out);
  void replicate(Effects& out);
  void schedule(Instant now, Effects& out);
  void assign(Peer& peer, Task task, bool backup, Instant now, Effects& out);
  std::vector<Task> waiting_tasks(Task::Kind kind) const;
  std::optional<Task> late_task(Task::Kind kind, Instant now) const;
  NodeId nearest(const std::vector<NodeId>& holders, NodeId to) const;
  bool is_done(Task task) const;
  bool has_sources(const Assign& assign) const;
  bool awaits_reports() const;
  size_t attempts_at(Task task) const;
  size_t maps_done() const;

  CoordinatorOptions options_;
  Random random_;
  std::vector<Peer> peers_;
  std::vector<std::vector<NodeId>> blocks_, outputs_;  // the live workers that have each
  std::vector<NodeId> copying_to_;                     // by block; 0: nobody
  std::array<std::vector<Duration>, 2> task_times_;    // by Task::Kind, rising
  uint64_t attempts_ = 0;
  Instant check_at_;
};

}  // namespace coterie::mapreduce
