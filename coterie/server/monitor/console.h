// The console: pages that show the whole cluster, and change nothing (docs/operate/console.md). Its
// files are the same for everybody. Its script asks for /console.json again and again.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/connection/statistics/statistics.h"
#include "coterie/server/http/http_server.h"
#include "coterie/server/monitor/cluster_view.h"

namespace coterie::monitor {

// For every reply of the console. Only its own files may be loaded, and its scripts cannot turn text into markup.
inline constexpr const char* console_headers =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n";

// Whether a path that console_file() knows is a page, rather than a script, a style or a picture.
bool is_console_page(std::string_view path);

// /console is page/console.html, and / redirects to it. /console/NAME is page/NAME.html, and
// /console/NAME.js is page/NAME.js, as are styles and pictures. None: there is no such file.
std::optional<http::HttpReply> console_file(std::string_view path);

struct ConsoleSources {
  const Reading& reading;
  const History& history;
  const ClusterView& cluster;
  const std::vector<Task>& tasks;                   // the moves, and the parts that this node does
  const std::deque<server::SlowCommand>& slow_log;  // the newest first
  int64_t slow_microseconds = 0;                    // its threshold; negative: it is off
  std::string_view user = {};                       // empty: nobody has logged in
  bool with_arguments = false;  // of the slow commands, and with the clients that sent them
  bool with_index_names = false;
  std::string work = {};  // what is stuck, as work_json_fields() gives it
};

inline constexpr size_t console_slow_commands_max = 20;

// The reply for /console.json. Its format is private to the page.
http::HttpReply console_data(const ConsoleSources& sources);

}  // namespace coterie::monitor
