// Counts the jobs in the work queues (docs/recipes/queue.md) of this node's replicas. A queue is only its
// keys, so a census walks over all keys, a bounded number in each step. It keeps the sums and the names of
// the longest queues, so neither its memory nor a page grows with the number of queues.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "coterie/base/time.h"
#include "coterie/server/node/messages/state_summary.h"
#include "coterie/server/state/state.h"

namespace coterie::monitor {

inline constexpr std::array job_states{"waiting", "delayed", "blocked", "running", "dead"};
using JobCounts = std::array<uint64_t, job_states.size()>;

struct QueueFigures {
  struct Sum {
    uint64_t queues = 0;
    JobCounts jobs = {};
  };
  using Id = std::pair<uint8_t, std::string>;  // the database, and the name as it is in the keys

  std::map<uint64_t, Sum> sums = {};  // by group
  std::map<Id, JobCounts> longest = {};
};

class QueueCensus {
 public:
  static constexpr uint64_t keys_per_step = 4'000;
  static constexpr Duration pause = milliseconds(40);  // between steps
  static constexpr size_t named_max = 100, name_bytes_max = 200;

  using States =
      std::map<uint64_t, node::StateSnapshot>;  // by group; they may change between calls

  // Begins a walk unless one is under way.
  void step(const States& states, WallTime now);
  bool is_walking() const { return is_walking_; }
  // The sums are those of the last whole walk. The queues that it has found longest are counted anew.
  QueueFigures figures(const States& states, WallTime now, bool with_names) const;

 private:
  struct Walk {
    uint64_t group = 0, cursor = 0;
    uint8_t db = 0;
    std::map<uint64_t, QueueFigures::Sum> sums = {};
    std::map<std::pair<int64_t, QueueFigures::Id>, uint64_t> longest = {};  // (-jobs, id) -> group
  };

  void note(const state::State& state, std::string_view key, WallTime now);

  bool is_walking_ = false;
  Walk walk_, last_;
};

}  // namespace coterie::monitor
