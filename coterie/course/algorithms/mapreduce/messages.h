// What coordinator and workers say to each other. A worker's Report tells its whole state, and all
// else is sent again until a Report shows its effect: any message may be lost, late or duplicated.
#pragma once

#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/course/algorithms/mapreduce/blocks.h"
#include "coterie/course/algorithms/mapreduce/job.h"

namespace coterie::mapreduce {

// Rises over all lives of a node: how often it has started before, and a count within this life.
using Serial = std::pair<uint64_t, uint64_t>;

struct Task {
  enum class Kind : uint8_t { map, reduce };
  Kind kind = Kind::map;
  uint32_t number = 0;  // of the block that it maps, or of the partition that it reduces

  bool is_map() const { return kind == Kind::map; }
  bool operator==(const Task&) const = default;
};

enum class Stage : uint8_t { idle, fetching, computing, done };

// Worker to coordinator: as a heartbeat, and when a task is done.
struct Report {
  Serial serial;
  std::vector<uint32_t> blocks;   // on its disk, rising
  std::vector<uint32_t> outputs;  // map tasks whose output it has, rising
  Serial attempt;                 // the newest that it was assigned
  Task task;
  Stage stage = Stage::idle;
  Records result;  // of a reduce task that is done
};

// Coordinator to worker. It replaces the worker's older attempt.
struct Assign {
  Serial attempt;
  Task task;
  std::vector<NodeId> sources;  // map: a holder of the block; reduce: one of each map task's output
  bool backup = false;          // another worker is at this task
};
struct Release {  // the attempt is needed no longer
  Serial attempt;
};
struct Replicate {
  uint32_t block = 0;
  NodeId to;
};

// Between workers: the input of a task does not pass through the coordinator.
struct Fetch {
  Task task;
  std::vector<uint32_t> outputs;  // for a reduce task: of which map tasks
};
struct BlockData {
  uint32_t number = 0;
  Block block;
  bool keep = false;  // a new copy for the receiver's disk
};
struct ShuffleData {
  uint32_t partition = 0;
  std::vector<std::pair<uint32_t, Records>> outputs;  // by map task
};

using Message = std::variant<Report, Assign, Release, Replicate, Fetch, BlockData, ShuffleData>;
using Input = std::variant<Tick, Received<Message>>;

struct Effects {
  std::vector<Outgoing<Message>> messages;
  // Of the coordinator: the result of a partition, once. It must be durable before the messages leave.
  std::vector<std::pair<uint32_t, Records>> committed;

  void clear() { messages.clear(), committed.clear(); }
};

}  // namespace coterie::mapreduce
