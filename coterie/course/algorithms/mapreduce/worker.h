// A worker stores blocks and runs one task at a time: it fetches the input, computes, and keeps the
// output of a map task for the reduce tasks to fetch. Blocks survive a restart; outputs do not. A
// block that fails its checksum is dropped when it is read. See coordinator.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "coterie/course/algorithms/mapreduce/messages.h"

namespace coterie::mapreduce {

struct WorkerOptions {
  NodeId self, coordinator;
  Job job;
  uint32_t partitions = 1;
  Disk disk = {};
  Duration task_time = seconds(10);  // what computing takes on this machine, whatever the input
  Duration heartbeat_interval = seconds(3);
  uint64_t incarnation = 0;  // higher at each start
};

class Worker {
 public:
  Worker(WorkerOptions options, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  const Disk& disk() const { return options_.disk; }
  Stage stage() const { return stage_; }
  const Assign& assigned() const { return assigned_; }

 private:
  void receive(NodeId from, Message&& message, Effects& out);
  void fetch_missing(Effects& out);
  std::optional<Message> answer(const Fetch& fetch);
  void take(Message&& data);
  const Block* read(uint32_t number);  // null: it has no intact copy
  bool has_input() const;
  void compute();
  void report(Instant now, Effects& out);

  WorkerOptions options_;
  std::map<uint32_t, std::vector<Records>> outputs_;  // by map task, then by partition
  uint64_t reports_ = 0;
  Instant report_at_;

  Assign assigned_;
  Stage stage_ = Stage::idle;
  std::optional<Block> block_;            // the input of a map task
  std::map<uint32_t, Records> shuffled_;  // that of a reduce task, by map task
  Instant done_at_;                       // while it computes
  Records result_;
};

}  // namespace coterie::mapreduce
