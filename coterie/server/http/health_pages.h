// The HTTP pages for health checks and status:
//   /healthz      200 "ok": the loop runs. For what restarts processes.
//   /readyz       200 "ok" when linearizable reads can be served here, 503 with the reason
//   otherwise. For what chooses among
//                 nodes, such as a load balancer.
//   /writablez    the same, but 503 also in a standby. For what chooses between two clusters.
//   /status.json  what the node knows of itself and its cluster.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "coterie/server/http/http_server.h"

namespace coterie::http {

struct HealthSources {
  std::function<std::optional<std::string>()> not_ready_reason;  // nothing: ready
  std::function<std::string()> status_json;
  // The reply to a client that may not see the status, and is not told why the node is not ready.
  // None: it may. Empty: everybody may.
  std::function<std::optional<HttpReply>(const HttpRequest&)> refusal = {};
  // What keeps a ready node from accepting all writes, in one line. Empty: nothing.
  std::function<std::string()> warning = {};
  std::function<bool()> is_standby = {};
};

// 404 for other paths, 405 for other methods than GET and HEAD.
HttpReply health_page(const HealthSources& sources, const HttpRequest& request);

// The same as a handler; `sources` are kept.
HttpHandler health_handler(HealthSources sources);

}  // namespace coterie::http
