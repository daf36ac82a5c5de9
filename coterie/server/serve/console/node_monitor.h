// Watches a node for /metrics and the console: takes a reading every second and when a page is asked
// for, and lets only those see the pages who may read the status (docs/operate/monitoring.md).
#pragma once

#include <map>
#include <optional>

#include "coterie/server/host/node.h"
#include "coterie/server/http/http_server.h"
#include "coterie/server/monitor/events.h"
#include "coterie/server/monitor/history.h"
#include "coterie/server/serve/console/report_exchange.h"
#include "coterie/server/serve/options/serve_options.h"
#include "coterie/server/serve/security/http_logins.h"

namespace coterie::server {

class Hub;
class Services;
class WorkWatch;

class NodeMonitor {
 public:
  // All outlive it.
  NodeMonitor(world::NetWorld& world, const node::Node& node, Hub& hub, HttpLogins& logins,
              const ServeOptions& options, WorkWatch& work);
  ~NodeMonitor() { world_.cancel(timer_); }
  NodeMonitor(const NodeMonitor&) = delete;
  NodeMonitor& operator=(const NodeMonitor&) = delete;

  void after_turn();
  // None: the path is not one of its own.
  std::optional<http::HttpReply> page(const http::HttpRequest& request);

 private:
  monitor::Reading read();
  void read_process(monitor::Reading& reading) const;
  void sample();
  http::HttpReply metrics(const http::HttpRequest& request);
  http::HttpReply console_data(const http::HttpRequest& request);
  http::HttpReply work_data(const http::HttpRequest& request);
  http::HttpReply console_login(const http::HttpRequest& request);

  world::NetWorld& world_;
  const node::ControlGroup& node_;
  const node::GroupMap& held_;
  Services& services_;
  HttpLogins& logins_;
  const ServeOptions& options_;
  WorkWatch& work_;
  const WallTime started_;
  world::TimerId timer_ = 0;
  // Replicas come and go, and the sum must not fall.
  std::map<GroupId, uint64_t> leased_rounds_;
  uint64_t leased_read_batches_ = 0;
  bool caught_up_ = false;
  monitor::History history_;
  monitor::Events events_;
  monitor::MoveTasks moves_;
  ReportExchange exchange_;
};

}  // namespace coterie::server
