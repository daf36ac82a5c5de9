// The console: a page that shows a node and its cluster, and changes nothing (docs/operate/monitoring.md). Its
// files are the same for everybody. Its script asks for /console.json again and again.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/server/connection/statistics/statistics.h"
#include "coterie/server/http/http_server.h"
#include "coterie/server/monitor/events.h"
#include "coterie/server/monitor/history.h"
#include "coterie/server/monitor/queue_census.h"

namespace coterie::monitor {

// The page itself is /console, and / redirects to it. None: there is no such file.
std::optional<http::HttpReply> console_file(std::string_view path);

struct ConsoleSources {
  const Reading& reading;
  const History& history;
  const Events& events;
  const std::deque<server::SlowCommand>& slow_log;  // the newest first
  int64_t slow_microseconds = 0;                    // its threshold; negative: it is off
  std::string_view user = {};                       // empty: nobody has logged in
  bool with_arguments = false;  // of the slow commands, and with the clients that sent them
  QueueFigures queues = {};
  bool with_queue_names = false;
};

inline constexpr size_t console_slow_commands_max = 20;

// The reply for /console.json. Its format is private to the page.
http::HttpReply console_data(const ConsoleSources& sources);

}  // namespace coterie::monitor
