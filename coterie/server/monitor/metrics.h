// The page /metrics, in the text format of Prometheus. Everything is collected when the page is asked
// for; docs/reference/metrics.md lists it. The names of the longest queues are the only text of clients
// in any label, so the number of series is bounded by the commands, the members and the groups.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "coterie/server/connection/statistics/response_times.h"
#include "coterie/server/monitor/history.h"
#include "coterie/server/monitor/reading.h"
#include "coterie/server/monitor/work_scan.h"

namespace coterie::monitor {

inline constexpr const char* metrics_content_type = "text/plain; version=0.0.4; charset=utf-8";

// Of the file system that holds the data directory.
struct DiskSpace {
  uint64_t size_bytes = 0, free_bytes = 0;
};

struct MetricSources {
  const Reading& reading;
  const History& history;
  const server::ResponseTimes::Histograms& response_times;
  const server::CommandStatistics& commands;
  Duration processor_time = {};
  std::optional<DiskSpace> disk = {};  // none: not known
  WorkMetrics work = {};
};

std::string metrics_text(const MetricSources& sources);

}  // namespace coterie::monitor
