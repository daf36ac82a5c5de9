// See health_pages.h.
#include "coterie/server/http/health_pages.h"

#include <utility>

namespace coterie::http {

HttpReply health_page(const HealthSources& sources, const HttpRequest& request) {
  const std::string_view method = request.method, path = request.path;
  const auto refusal = [&] { return sources.refusal ? sources.refusal(request) : std::nullopt; };
  const bool known =
      path == "/healthz" || path == "/readyz" || path == "/writablez" || path == "/status.json";
  if (!known)
    return {
        .status = 404,
        .body =
            "not found: try /console, /metrics, /healthz, /readyz, /writablez or /status.json\n"};
  if (method != "GET" && method != "HEAD") return {.status = 405, .body = "only GET and HEAD\n"};
  if (path == "/status.json") {
    if (std::optional<HttpReply> refused = refusal()) return *std::move(refused);
    return {.body = sources.status_json(), .content_type = "application/json"};
  }
  if (path == "/writablez" && sources.is_standby && sources.is_standby())
    return {.status = 503, .body = "not writable: this cluster is a standby\n"};
  if (path != "/healthz") {
    if (const std::optional<std::string> reason = sources.not_ready_reason()) {
      return {.status = 503, .body = refusal() ? "not ready\n" : "not ready: " + *reason + "\n"};
    }
    // In a header, because probes compare the body with "ok".
    const std::string warning = sources.warning ? sources.warning() : "";
    if (!warning.empty() && !refusal())
      return {.body = "ok\n", .headers = "Coterie-Warning: " + warning + "\r\n"};
  }
  return {.body = "ok\n"};
}

HttpHandler health_handler(HealthSources sources) {
  return [kept = std::move(sources)](const HttpRequest& request) {
    return health_page(kept, request);
  };
}

}  // namespace coterie::http
