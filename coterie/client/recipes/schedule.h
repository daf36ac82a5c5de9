// Schedules that put jobs into a work queue. The queue's workers enqueue the runs, each exactly once, so
// nothing else has to run. The rules are in functions/lua/schedule.lua. See docs/recipes/schedule.md.
//
// Any number of threads may use one of these objects.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/client/recipes/object.h"

namespace coterie::recipes {

// What happens to runs that find no worker, idle or busy, within their grace time.
enum class Missed {
  skip,
  once,  // only the latest run is enqueued
  all,
};

std::string_view missed_name(Missed missed);
std::optional<Missed> parse_missed(std::string_view name);

struct ScheduleOptions {
  std::string payload = {};       // of every job; at most 64 KiB
  std::string time_zone = "UTC";  // its rules are read from this machine's files, or from $TZDIR
  Missed missed = Missed::once;
  Duration grace = seconds(60);  // at least a second
  // For the jobs. None: as the queue is configured.
  std::optional<int64_t> priority = {};
  std::optional<uint64_t> attempts = {};
  std::optional<Duration> timeout = {};
};

struct AddedSchedule {
  std::string outcome;  // "added", "changed" or "unchanged"
  WallTime next;
};

struct Schedule {
  std::string name;
  std::string expression;
  ScheduleOptions options;
  std::optional<WallTime> next;  // the first run that is not enqueued yet
  std::optional<WallTime> last;  // the last one that was
  Duration overdue;              // how long ago `next` was due
};

struct PlannedRun {
  WallTime time;
  Duration utc_offset;  // of the schedule's time zone at that time
};

// The schedules of one queue.
class Schedules {
 public:
  Schedules(client::Client client, std::string_view queue);

  // Adds or replaces a schedule. Repeating the call only updates the time zone's rules.
  // Fault::invalid names the wrong field of the expression, the unknown zone or the wrong option.
  Result<AddedSchedule> add(std::string_view name, std::string_view expression,
                            const ScheduleOptions& options = {},
                            const client::Limit& limit = {}) const;
  // Whether it existed. Its jobs stay in the queue.
  Result<bool> remove(std::string_view name, const client::Limit& limit = {}) const;
  // In the order of the names.
  Result<std::vector<Schedule>> list(const client::Limit& limit = {}) const;
  // The runs from now on, at most 1,000. Fault::not_found: there is no such schedule.
  Result<std::vector<PlannedRun>> next(std::string_view name, uint64_t count = 5,
                                       const client::Limit& limit = {}) const;
  // The same for an expression that was not added.
  Result<std::vector<PlannedRun>> preview(std::string_view expression,
                                          std::string_view time_zone = "UTC", uint64_t count = 5,
                                          const client::Limit& limit = {}) const;

 private:
  Object object_;
};

// The names of all queues that have schedules, sorted. It scans all keys of the cluster.
Result<std::vector<std::string>> queues_with_schedules(const client::Client& client,
                                                       const client::Limit& limit = {});

struct ScheduledRun {
  std::string schedule;
  WallTime planned;
};

// A scheduled job has an id such as "report@2031-05-09T14:30:00Z". None: the id has another form.
std::optional<ScheduledRun> scheduled_run(std::string_view job_id);

// As in "2031-05-09T16:30:00+02:00", or with "Z" for no offset.
std::string planned_time_text(WallTime time, Duration utc_offset = {});

}  // namespace coterie::recipes
