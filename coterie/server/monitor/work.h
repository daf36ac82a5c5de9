// What the recipes (docs/recipes) are doing: their queues, schedules, locks, elections, services and
// circuit breakers. A scan counts them (work_scan.h), and the nodes exchange the results
// (cluster_work.h). The wire form of these types is format: fields are only appended.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/sharding/slot_set.h"

namespace coterie::monitor {

enum class WorkKind : uint8_t { queue, schedule, lock, election, service, breaker };
inline constexpr size_t work_kinds = 6;

// How many objects of each kind are named, and the longest such name. The others are only counted.
inline constexpr size_t work_named_max = 100, work_name_bytes_max = 200;

// Of one object, or of many. Durations are then the longest, and all others are sums.
struct WorkFigures {
  uint64_t queues = 0, waiting = 0, delayed = 0, blocked = 0, running = 0, dead = 0;
  uint64_t oldest_job_ms = 0;  // of the jobs that a worker could take
  uint64_t unattended_queues = 0, queues_with_dead_letters = 0;
  uint64_t schedules = 0, overdue_schedules = 0;
  uint64_t late_ms = 0;  // since a run that is not enqueued yet, also within its grace time
  uint64_t locks = 0, holders = 0, waiters = 0, longest_wait_ms = 0;
  uint64_t elections = 0, candidates = 0;
  uint64_t services = 0, healthy = 0, unhealthy = 0, down_services = 0;
  uint64_t open_breakers = 0;
  uint64_t unread = 0;  // objects whose values could not be read, and that no other figure has

  void add(const WorkFigures& other);
  uint64_t jobs() const { return waiting + delayed + blocked + running + dead; }
  uint64_t stuck() const {
    return unattended_queues + queues_with_dead_letters + overdue_schedules + down_services;
  }
};

struct WorkFigure {
  std::string_view name;
  uint64_t WorkFigures::*field;
  WorkKind kind;

  bool is_duration() const { return name.ends_with("_ms"); }
};
std::span<const WorkFigure> work_figures();  // all but `unread`

// A holder or waiter of a lock, the leader or a candidate of an election, or an instance of a service.
// Long texts are cut.
struct WorkParty {
  std::string name;         // the owner, or the address
  std::string state;        // holder, waiter, or the state of an instance, which may be "expired"
  std::string detail = {};  // the value of the request, or the zone
  uint64_t token = 0;
  uint64_t age_ms = 0;  // in that state
  uint64_t lease_left_ms = 0;
};

struct WorkItem {
  WorkKind kind = WorkKind::queue;
  uint8_t db = 0;
  std::string name = {};      // as it is in the keys; of a schedule, that of its queue
  std::string schedule = {};  // its own name
  std::string detail = {};    // a schedule's expression and time zone, or a breaker's state
  uint64_t amount = 0;        // the permits of a lock, or the failures of a breaker
  // When a queue's oldest job began to wait, a schedule runs next, or a breaker lets a probe pass. 0: never.
  int64_t time_ms = 0;
  int64_t worked_ms = 0;  // when a worker is last known to have worked on a queue
  WorkFigures figures = {};
  std::vector<WorkParty> parties = {};  // the first few
  uint64_t group = 0;

  std::string key() const;  // such as coterie:lock:{deploy}. All its keys begin with this
};

// What the keys of a kind begin with, up to the name.
std::string_view work_key_prefix(WorkKind kind);

// The order in which objects of one kind are shown: the stuck first, and then the largest.
bool is_shown_before(const WorkItem& one, const WorkItem& other);
bool is_longer_queue(const WorkItem& one, const WorkItem& other);
// Inserts the item into a list in that order, of which only the first work_named_max are kept.
void keep_ranked(std::vector<WorkItem>& list, const WorkItem& item,
                 bool (*is_before)(const WorkItem&, const WorkItem&) = is_shown_before);

// What one replica that is up to date says about its group.
struct GroupWork {
  uint64_t group = 0;
  bool is_leader = false;
  bool is_counted = false;  // false: its scan is under way, and the rest is empty
  int64_t age_ms = 0;       // since that scan began
  WorkFigures sums = {};
  state::SlotRanges slots = {};  // in which it has counted something
  std::vector<WorkItem> items = {};
};

}  // namespace coterie::monitor
