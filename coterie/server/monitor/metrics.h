// The page /metrics, in the text format of Prometheus. Everything is collected when the page is asked
// for; docs/reference/metrics.md lists it. The names of the longest queues are the only text of clients
// in any label, so the number of series is bounded by the commands, the members and the groups.
#pragma once

#include <string>

#include "coterie/server/connection/statistics/response_times.h"
#include "coterie/server/monitor/history.h"
#include "coterie/server/monitor/reading.h"
#include "coterie/server/monitor/work_scan.h"

namespace coterie::monitor {

inline constexpr const char* metrics_content_type = "text/plain; version=0.0.4; charset=utf-8";

struct MetricSources {
  const Reading& reading;
  const History& history;
  const server::ResponseTimes::Histograms& response_times;
  const server::CommandStatistics& commands;
  WorkMetrics work = {};
};

std::string metrics_text(const MetricSources& sources);

}  // namespace coterie::monitor
