// What `coterie doctor` knows about the queues, schedules and services of a cluster: COTERIE STATUS WORK.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/time.h"

namespace coterie::client {
class Client;
}

namespace coterie::cli {

struct StuckWork {
  struct Example {
    std::string name;   // safe to print
    std::string queue;  // of a schedule
    uint64_t db = 0;
    Duration late = {};  // of a schedule, or the age of a queue's oldest job
  };

  uint64_t count = 0;
  std::vector<Example> examples = {};  // those that the user may see, the worst first
};

struct WorkFacts {
  uint64_t watched = 0;  // queues, schedules and services
  StuckWork overdue_schedules = {}, unattended_queues = {}, queues_with_dead_letters = {},
            down_services = {};
  uint64_t dead_letters = 0;
  bool is_counting = false;  // so the other fields leave groups out
  uint64_t unreachable_groups = 0, unread_objects = 0;
  Duration age = {};
};

// Waits up to `patience` for a census that begins now, and otherwise takes the last one. If there is none, it
// waits at least 30 seconds. None: no node has given a report.
std::optional<WorkFacts> ask_about_work(const client::Client& cluster, Duration patience);

}  // namespace coterie::cli
