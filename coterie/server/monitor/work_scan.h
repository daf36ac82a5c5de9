// Counts the objects of the recipes (work.h) in this node's replicas. An object is only its keys, so a scan
// walks over all keys, with a bounded amount of work in each step. It keeps the sums and the first objects of
// each kind, so neither its memory nor a page grows with their number. Values that are on the disk are fetched
// in the background. See docs/decisions/0121-census-of-work.md.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/monitor/work.h"
#include "coterie/server/node/messages/state_summary.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::monitor {

// Of all replicas of this node.
struct WorkMetrics {
  struct Group {
    WorkFigures sums = {};
    bool is_current = true;  // false: what seems to be stuck may only be old
  };
  std::map<uint64_t, Group> groups = {};
  std::vector<WorkItem> longest_queues = {};
};

class WorkScan {
 public:
  static constexpr uint64_t cost_per_step = 4'000;     // a key that is passed over costs 1
  static constexpr Duration pause = milliseconds(40);  // between steps
  // If no walk has followed the last one for so long, only the metrics still have its results.
  static constexpr Duration outdated_after = seconds(30);
  static constexpr uint64_t cold_steps_max = 50;  // without progress; then those objects are unread

  struct Replica {
    node::StateSnapshot state;
    bool is_current = true;  // it has lately been in touch with its leader, and is not far behind
    bool is_leader = false;
  };
  using Replicas = std::map<uint64_t, Replica>;  // by group; they may change between calls

  // Begins a walk unless one is under way.
  void step(const Replicas& replicas, Now now);
  bool is_walking() const { return is_walking_; }

  // Both are from the last whole walk. The first has only the replicas that are current.
  std::vector<GroupWork> report(const Replicas& replicas, Instant now) const;
  // The longest queues are counted anew.
  WorkMetrics metrics(const Replicas& replicas, WallTime now) const;

 private:
  struct Found {
    uint64_t group = 0;
    uint8_t db = 0;
    std::string key;
  };
  struct Counted {
    WorkMetrics::Group figures;
    state::SlotSet slots;
  };
  struct Walk {
    Now began;
    uint64_t group = 0;
    uint8_t db = 0;       // after the last database come the clients that block
    uint64_t cursor = 0;  // in either
    std::deque<Found> found, cold;
    uint64_t cold_steps = 0;
    std::set<uint64_t> awaited;  // hashes of the names of the services that only watchers know
    std::map<uint64_t, Counted> groups;
    std::array<std::vector<WorkItem>, work_kinds> named;
    std::vector<WorkItem> longest_queues;
  };

  // These return their cost.
  uint64_t find_keys(const state::State& replica);
  uint64_t find_watchers(const state::State& replica);
  uint64_t read(const Found& found, const Replicas& replicas, WallTime now,
                state::WantedValues* wanted);
  uint64_t read_cold(const Replicas& replicas, WallTime now);

  void note_progress(WorkItem& queue, int64_t now_ms) const;
  void count(const WorkItem& item);

  bool is_walking_ = false, is_outdated_ = true;
  Instant ended_;
  Walk walk_, last_;
  state::WantedValues fetching_;  // for walk_.cold
};

}  // namespace coterie::monitor
